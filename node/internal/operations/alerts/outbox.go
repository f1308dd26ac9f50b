package alerts

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/node/config"
)

const (
	maxQueue              = 20 // messages; the oldest makes room
	firstRetry, lastRetry = 5 * time.Second, 2 * time.Minute
)

// A finalError says that a target refuses this one message for good, or has taken it for only some recipients. It is not sent
// again, since it would hold up all later ones. The target is a warning until it takes one.
type finalError struct{ error }

// An outbox has the messages that one target has yet to take. Announcer.mu guards all but url and target.
type outbox struct {
	url    string
	target config.AlertTarget

	queue   []*message
	sending bool
	err     error // of the last attempt, without secrets
	wait    time.Duration
	retry   time.Time
	paused  time.Time // until then the target has asked for no requests
}

func newOutbox(url string) *outbox {
	target, err := config.ParseAlertTarget(url)
	if err != nil {
		panic("BUG: alerts: the config has a target that was not checked: " + err.Error())
	}
	return &outbox{url: url, target: target}
}

// id stands for the target in the file.
func (b *outbox) id() string { return digest(b.url) }

// name returns what warnings call the target.
func (b *outbox) name() string {
	if b.target.Format == config.AlertMail {
		return "the mail server " + b.target.URL.Host
	}
	return "the " + b.target.Format + " webhook at " + b.target.URL.Host
}

// enqueue adds a message. The caller holds a.mu.
func (a *Announcer) enqueue(b *outbox, m *message) {
	if len(b.queue) >= maxQueue {
		b.queue = b.queue[1:]
		a.metrics.messages.WithLabelValues(dropped).Inc()
	}
	b.queue = append(slices.Clip(b.queue), m)
	b.retry = time.Time{} // news do not wait for the backoff
	a.saver.Wake()
}

// flush starts to send the oldest message of each target that is not busy. So none gets more than one in a tick, which is
// what the chats allow.
func (a *Announcer) flush(ctx context.Context, running *sync.WaitGroup) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, b := range a.outboxes {
		if len(b.queue) > 0 && !b.sending && !time.Now().Before(b.retry) && !time.Now().Before(b.paused) {
			b.sending = true
			m := b.queue[0]
			running.Go(func() { a.send(ctx, b, m) })
		}
	}
}

func (a *Announcer) send(ctx context.Context, b *outbox, m *message) {
	bounded, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	err := a.o.deliver(bounded, b.target, m)
	_, isFinal := errors.AsType[finalError](err)
	pause := pauseAfter(err)
	err = explain(bounded, err, b.url)
	if err != nil && ctx.Err() != nil { // the node stops, and keeps the message in its file
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	b.sending = false
	if err == nil || isFinal {
		b.remove(func(other *message) bool { return other == m })
		a.saver.Wake()
	}
	a.attempted(b, err, pause)
}

// test sends a message past the queue. One that fails is retried, so that the warning ends by itself once the target works.
func (a *Announcer) test(ctx context.Context, b *outbox, m *message) error {
	err := a.o.deliver(ctx, b.target, m)
	_, isFinal := errors.AsType[finalError](err)
	pause := pauseAfter(err)
	err = explain(ctx, err, b.url)
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil {
		b.remove(func(other *message) bool { return other.Test })
	} else if len(b.queue) == 0 && !isFinal {
		a.enqueue(b, m)
	}
	a.attempted(b, err, pause)
	return err
}

// remove leaves the former queue as it is, since that may be being saved.
func (b *outbox) remove(matches func(*message) bool) {
	b.queue = slices.DeleteFunc(slices.Clone(b.queue), matches)
}

// attempted notes how a delivery has ended, and the pause that the target has asked for. The caller holds a.mu.
func (a *Announcer) attempted(b *outbox, err error, pause time.Duration) {
	b.paused = time.Now().Add(pause)
	if err == nil {
		a.metrics.messages.WithLabelValues(sent).Inc()
		b.err, b.wait, b.retry = nil, 0, time.Time{}
		a.saver.Wake()
		return
	}
	a.metrics.messages.WithLabelValues(failed).Inc()
	b.wait = backoff.Next(b.wait, firstRetry, lastRetry)
	if b.err == nil {
		a.o.Log.Warn("an alert cannot be sent", "upstream", b.name(), "error", err, "retry_in", max(b.wait, pause))
	}
	b.err, b.retry = err, time.Now().Add(b.wait)
}
