package profiles

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/audience"
	"weir/edge/subscribers"
	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

const (
	// After a batch of activity that is not full, the edge pauses for noteEvery for each subscriber in it.
	noteEvery, longestNotePause = time.Second, 10 * time.Second

	askAgain  = 5 * time.Second // after the origins have failed, or have said that they keep none
	maxLogins = 1024            // that have failed, and wait for their names to be looked up
	maxLogin  = 1024            // bytes of such a name
)

// An activity takes subscribers' playbacks and refusals to the origins. It has journals and batches of its own, so it
// neither displaces nor delays a change to a profile.
type activity struct {
	playbacks func(stopping bool) []audience.Playback
	origins   *origins
	reader    *reader
	log       *slog.Logger

	journals [profile.Kinds]*journal
	logins   chan failedLogin
	off      atomic.Bool // the origins keep none

	// Only send uses these.
	held   []profile.Note // the batch that no origin has taken yet
	first  int            // the origin that is called first
	faults faultlog.Log
}

type failedLogin struct {
	name  string
	topic profile.Topic
	at    time.Time
}

func newActivity(o *Options, origins *origins, reader *reader, dropped prometheus.Counter) *activity {
	a := &activity{playbacks: o.Playbacks, origins: origins, reader: reader, log: o.Log, logins: make(chan failedLogin, maxLogins)}
	if a.playbacks == nil {
		a.playbacks = func(bool) []audience.Playback { return nil }
	}
	for kind, capacity := range [profile.Kinds]int{profile.Played: 100_000, profile.Refused: 20_000, profile.LoginFailed: 5000} {
		a.journals[kind] = &journal{capacity: capacity, edge: profile.Printable(o.Edge), keys: o.Subscribers.Keys, dropped: dropped,
			byOwner: map[subscriber.ID][]entry{}}
	}
	return a
}

// Notes reports whether refusals with a reason code are noted now.
func (s *Service) Notes(reason string) bool {
	return !s.activity.off.Load() && profile.Explain(reason) != ""
}

// NoteRefusal notes that a subscriber was refused a path, which follows their link. Player is the User-Agent. It does
// not block, and keeps no memory of the request.
func (s *Service) NoteRefusal(a *subscribers.Account, path, player, reason string) {
	if !s.Notes(reason) {
		return
	}
	title := strings.TrimSuffix(lineup.DirOf(path), "/")
	topic := profile.Topic{Kind: profile.Refused, Title: profile.Printable(title), Device: profile.Printable(player), Reason: reason,
		CatchUp: strings.HasPrefix(title, "/live/") && strings.HasPrefix(path[len(title):], "/@")}
	s.activity.journals[profile.Refused].refuse(a.ID(), topic, time.Now())
}

// NoteLogin notes that a login has failed, if a subscriber has the name. That is looked up later, so that a wrong name
// takes as long as a wrong password.
func (s *Service) NoteLogin(name, player, reason string) {
	if reason == subscribers.ErrUnknown.Reason {
		reason = profile.WrongPassword
	}
	if !s.Notes(reason) || len(name) > maxLogin {
		return
	}
	topic := profile.Topic{Kind: profile.LoginFailed, Device: strings.Clone(profile.Printable(player)), Reason: reason}
	select {
	case s.activity.logins <- failedLogin{strings.Clone(name), topic, time.Now()}:
	default:
		s.activity.journals[profile.LoginFailed].dropped.Inc()
	}
}

func (a *activity) run(ctx context.Context) {
	var looking sync.WaitGroup
	looking.Go(func() { a.lookUpLogins(ctx) })
	for pause := noteEvery; backoff.Sleep(ctx, pause); {
		pause = a.send(ctx, false)
	}
	looking.Wait()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastTimeout)
	defer cancel()
	a.takePlaybacks(true)
	for more := !a.off.Load(); more; {
		more = a.send(last, true) == gather
	}
}

func (a *activity) lookUpLogins(ctx context.Context) {
	for {
		select {
		case l := <-a.logins:
			if owner, exists := a.origins.subscribers.IDOf(l.name); exists {
				a.journals[profile.LoginFailed].refuse(owner, l.topic, l.at)
			}
		case <-ctx.Done():
			return
		}
	}
}

func (a *activity) takePlaybacks(stopping bool) {
	all := a.playbacks(stopping)
	if a.off.Load() {
		return
	}
	for i := range all {
		a.journals[profile.Played].play(&all[i])
	}
}

// send sends one batch, and returns the pause before the next. The origin may lengthen that, unless the edge is to send all
// at once. While the origins keep no activity it sends an empty batch, to learn when they do again.
func (a *activity) send(ctx context.Context, all bool) time.Duration {
	a.takePlaybacks(false)
	more := a.held != nil
	if !more && !a.off.Load() {
		a.held, more = a.next(all)
		if a.held == nil {
			return noteEvery
		}
	}
	reply, err := a.deliver(ctx)
	if err != nil {
		if ctx.Err() == nil && a.held != nil {
			a.faults.Logger(a.log, "send", "", time.Hour).Warn("no origin stores subscribers' playbacks and refusals: the edge keeps them, and retries", "error", err)
		}
		return askAgain
	}
	stored := len(a.held)
	a.held = nil
	a.off.Store(reply.Receipt == profile.NotKept)
	pause := min(reply.Pause, profile.MaxPause)
	if all {
		pause = 0
	}
	switch {
	case reply.Receipt == profile.NotKept:
		for _, j := range a.journals {
			j.clear()
		}
		return askAgain
	case more:
		return max(pause, gather)
	case a.reader.hasCrowd():
		return max(pause, longestNotePause)
	}
	return max(pause, pauseAfter(stored, noteEvery, longestNotePause))
}

// next returns a batch, and whether more events are due. Each kind has a share of it, and leaves what it does not need to
// the more important ones.
func (a *activity) next(all bool) (_ []profile.Note, more bool) {
	b := &noteBatch{events: map[subscriber.ID]profile.Activity{}}
	for _, share := range []struct {
		kind  profile.Kind
		bytes int
	}{{profile.LoginFailed, maxBatch / 8}, {profile.Refused, maxBatch * 3 / 8}, {profile.Played, maxBatch / 2}} {
		b.room, b.full = b.room+share.bytes, false
		a.journals[share.kind].fill(b, time.Now(), all)
		more = more || b.full
	}
	return b.notes(), more
}

// deliver returns the reply of the first origin that takes the notes.
func (a *activity) deliver(ctx context.Context) (profile.Reply, error) {
	all := a.origins.list()
	if len(all) == 0 {
		return profile.Reply{}, errors.New("no origin is configured for /live/")
	}
	var failure error
	for range min(len(all), maxOrigins) {
		origin := all[a.first%len(all)]
		reply, err := a.origins.send(ctx, origin, batchTimeout, &profile.Call{Op: profile.Store, Notes: a.held})
		if err == nil {
			return reply, nil
		}
		failure = fmt.Errorf("%s: %w", origin.Name, err)
		a.first = (a.first + 1) % len(all)
	}
	return profile.Reply{}, failure
}
