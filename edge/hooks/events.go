package hooks

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"weir/edge/internal/visits"
	"weir/internal/base/backoff"
)

const (
	maxQueued     = 100_000 // events that wait to be sent
	maxBatch      = 1000    // events in one request
	sendInterval  = time.Second
	sendTimeout   = 10 * time.Second
	maxBackoff    = 30 * time.Second
	maxPause      = 5 * time.Minute // that the service may ask for, since the queue fills meanwhile
	finalAttempts = 2 * time.Second // for what is left when the edge stops
)

// An Event is what happened to a session, as hooks.events and hooks.authorize receive it.
type Event struct {
	Event   string    `json:"event"` // authorize, start, refused, stop
	Time    time.Time `json:"time"`
	Edge    string    `json:"edge,omitempty"`
	Issuer  string    `json:"issuer,omitempty"`
	Subject string    `json:"subject,omitempty"`
	Session string    `json:"session,omitempty"`
	Channel string    `json:"channel"`
	Address string    `json:"address"`
	Player  string    `json:"player,omitempty"`
	Reason  string    `json:"reason,omitempty"`
	Seconds int       `json:"seconds,omitempty"` // that the session lasted
}

// of returns e for the session v.
func (e Event) of(v *visits.Visit) Event {
	e.Issuer, e.Subject, e.Session, e.Channel, e.Address, e.Player = v.Issuer, v.Subject, v.Session, v.Channel, v.Client.String(), v.Player
	return e
}

// An eventQueue sends events to hooks.events in order, each at least once. A nil queue drops them.
type eventQueue struct {
	service *Service
	edge    string
	log     *slog.Logger
	metrics *hookMetrics
	batch   int           // events in the next request
	asked   time.Duration // the pause that the last response has asked for

	mu     sync.Mutex
	queued []Event // guarded by mu
}

// add queues an event. When the queue is full the event is lost, and counted.
func (q *eventQueue) add(e Event, v *visits.Visit) {
	if q == nil {
		return
	}
	e.Edge = q.edge
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.queued) >= maxQueued {
		q.metrics.lost.Inc()
		return
	}
	q.queued = append(q.queued, e.of(v))
}

// run sends events until ctx is done, with exponential backoff while the service fails. Then it sends
// the rest, if that succeeds at the first attempt.
func (q *eventQueue) run(ctx context.Context) {
	pause := sendInterval
	for backoff.Sleep(ctx, pause) {
		if q.send(ctx) {
			pause = sendInterval
			if q.len() >= q.batch {
				pause = 0
			}
			continue
		}
		pause = max(backoff.Next(pause, 2*sendInterval, maxBackoff), min(q.asked, maxPause))
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), finalAttempts)
	defer cancel()
	for q.send(last) && q.len() > 0 {
	}
}

func (q *eventQueue) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.queued)
}

// send sends the oldest events in one request, and reports whether the service took them.
func (q *eventQueue) send(ctx context.Context) bool {
	q.mu.Lock()
	batch := q.queued[:min(len(q.queued), q.batch)]
	q.mu.Unlock()
	if len(batch) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	status, _, asked, err := q.service.post(ctx, batch)
	q.asked = asked
	switch {
	case err != nil:
	case status == http.StatusBadRequest || status == http.StatusRequestEntityTooLarge || status == http.StatusUnprocessableEntity:
		if len(batch) > 1 { // one of them is refused, or the request is too large
			q.batch = len(batch) / 2
			return true
		}
		q.metrics.lost.Inc()
		q.log.Warn("hooks.events refuses an event: it is dropped", "status", status, "channel", batch[0].Channel)
		status = http.StatusOK
	}
	if err != nil || status/100 != 2 {
		q.metrics.retried.Inc()
		q.log.Warn("events could not be sent to hooks.events: retrying", "status", status, "error", err, "events", q.len())
		return false
	}
	q.batch = min(2*q.batch, maxBatch)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.queued = q.queued[len(batch):]
	return true
}
