package storemove

import (
	"context"
	"fmt"
	"time"

	"weir/internal/base/loop"
)

const (
	lookEvery = time.Second
	// The other origin must have been ready for warmUp. Until coverWithin, an origin also waits for that one's encoders.
	warmUp      = 4 * time.Second
	coverWithin = 40 * time.Second
	// awayFor is how long an origin waits for a peer that does not respond.
	awayFor = time.Minute
)

// Run restarts the origin once the service has a database and it is this origin's turn. It returns then, or when ctx is done.
func (m *Mover) Run(ctx context.Context) error {
	if m.o.URL != "" || m.o.Service() == nil {
		return nil
	}
	var t turn
	for now := range loop.Every(ctx, lookEvery) {
		if m.named() == "" {
			continue
		}
		due, err := m.isDue(ctx, &t, now)
		if due {
			err = m.o.Prepare(ctx)
		}
		if ctx.Err() != nil {
			break
		}
		m.report(err)
		if due && err == nil {
			m.o.Log.Info("the service has a database: this node restarts in its process to use it")
			m.o.Restart()
			break
		}
	}
	return nil
}

// A turn is what an origin remembers of its peer while it waits.
type turn struct {
	named        bool      // the peer has said that it knows of the database
	heard, ready time.Time // when it last responded, and since when it has been ready for this origin to restart
}

// isDue reports whether it is this origin's turn. Until the peer knows of the database it never is, because an origin
// with a database mirrors no records.
func (m *Mover) isDue(ctx context.Context, t *turn, now time.Time) (bool, error) {
	peer := m.o.Peer()
	if peer == nil {
		return true, nil
	}
	theirs, err := ask(ctx, peer, "")
	ours := theirs.settled() || theirs.Named && theirs.Ready && m.standing(ctx).Name > theirs.Name
	if !ours || t.ready.IsZero() {
		t.ready = now
	}
	switch {
	case err != nil && t.named:
		return now.Sub(t.heard) >= awayFor, nil
	case err != nil:
		return false, fmt.Errorf("the other origin may not know of the database yet: %w", err)
	}
	t.named, t.heard = theirs.Named, now
	waited := now.Sub(t.ready)
	return waited >= warmUp && m.o.Covered() || waited >= coverWithin, nil
}

// report notes why the origin cannot restart, and logs that once.
func (m *Mover) report(err error) {
	if err == nil {
		m.fault.Store(nil)
		return
	}
	former := m.fault.Swap(new(err.Error()))
	if former == nil {
		m.o.Log.Warn("this origin cannot move into the service's database, retrying", "error", err)
	}
}
