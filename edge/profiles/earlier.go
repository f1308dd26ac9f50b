package profiles

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"weir/edge/internal/request"
	"weir/internal/protocol/profile"
	"weir/internal/transport/web"
)

// maxSingles is how many calls at once a node of an earlier release receives in place of a batch.
const maxSingles = 16

// readOneByOne reads a batch at an origin of an earlier release. If the time does not last for all, it returns the first ones.
func (o *origins) readOneByOne(ctx context.Context, to request.Origin, batch []*read) (profile.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, viewerTimeout)
	defer cancel()
	all := make([]profile.Stored, len(batch))
	err := forEach(len(batch), func(i int) error {
		batch[i].isPart = true
		memories := batch[i].memories
		if len(memories) == 0 {
			memories = []string{""}
		}
		var parts profile.Stored
		for _, id := range memories {
			reply, err := o.send(ctx, to, viewerTimeout, &profile.Call{Op: profile.Read, Owner: batch[i].owner, Profile: id})
			if err != nil {
				return err
			}
			parts = append(parts, reply.Household.Encode())
		}
		all[i] = parts
		return nil
	})
	served := 0
	for served < len(all) && all[served] != nil {
		served++
	}
	if served == 0 {
		return profile.Reply{}, err
	}
	return profile.Reply{Stored: all[:served]}, nil
}

// meetOneByOne holds a meeting with a node of an earlier release. That has no run, and has to hear of each poll.
func meetOneByOne(ctx context.Context, send sendFunc, m *profile.Meeting) (*profile.Met, error) {
	links := make([][]byte, len(m.Shown))
	err := forEach(len(m.Shown), func(i int) error {
		reply, err := send(ctx, &profile.Call{Op: profile.Poll, Code: m.Shown[i].Code, Device: m.Shown[i].Device})
		links[i] = reply.Link
		return err
	})
	if err != nil {
		return nil, err
	}
	met := &profile.Met{Verdicts: make([]profile.Verdict, len(m.Confirmations))}
	for i, link := range links {
		if link != nil {
			met.Confirmed = append(met.Confirmed, profile.Login{Code: m.Shown[i].Code, Device: m.Shown[i].Device, Link: link})
		}
	}
	err = forEach(len(m.Confirmations), func(i int) error {
		c := m.Confirmations[i]
		_, err := send(ctx, &profile.Call{Op: profile.Confirm, Code: c.Code, Owner: c.Owner, Link: c.Link})
		if err != nil && !profile.IsRefusal(err) {
			return err
		}
		met.Verdicts[i].Accepted = err == nil
		if refusal, ok := errors.AsType[*web.Error](err); ok && refusal.Status == http.StatusTooManyRequests {
			met.Verdicts[i].Blocked = max(refusal.RetryAfter, 1)
		}
		return nil
	})
	return met, err
}

// forEach calls do for the numbers below n, some at once. It starts no further call after an error, and returns the first.
func forEach(n int, do func(int) error) error {
	var next atomic.Int64
	var failure atomic.Pointer[error]
	var workers sync.WaitGroup
	for range min(n, maxSingles) {
		workers.Go(func() {
			for failure.Load() == nil {
				i := int(next.Add(1)) - 1
				if i >= n {
					return
				}
				if err := do(i); err != nil {
					failure.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	workers.Wait()
	if err := failure.Load(); err != nil {
		return *err
	}
	return nil
}
