package acme

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	orderTimeout  = 3 * time.Minute
	adviceTimeout = 15 * time.Second
	adviceEvery   = 6 * time.Hour    // unless the CA says otherwise
	longestPoll   = 30 * time.Second // between surveys during a backoff, which a reload of another edge may end
	maxProblem    = 1000             // characters of what the CA says
)

// obtain gets certificates for the names that are due, from other edges or from the CA. It returns when to try again.
func (m *Manager) obtain(ctx context.Context, due []string) time.Duration {
	s := m.current()
	v := m.survey(ctx, s, due...)
	// Larger clusters poll less often, because each edge queries all others. The jitter parts two edges that claim at once.
	poll := 300*time.Millisecond + rand.N(300*time.Millisecond) + time.Duration(len(v.members))*20*time.Millisecond
	if m.inCluster(s) && (m.doubt.lasts(v) || !m.started()) {
		return poll
	}
	sleep := longestSleep
	for _, name := range due {
		if ctx.Err() != nil {
			break
		}
		st := m.standing(v, s, name)
		if st.first && !st.claimed && st.backoff == 0 {
			m.claim(ctx, s, name)
		}
		sleep = min(sleep, max(poll, min(st.backoff, longestPoll)))
	}
	return sleep
}

// standing returns what v means for name, and notes the failure of another edge.
func (m *Manager) standing(v *survey, s *Settings, name string) (st standing) {
	news := false
	m.with(name, func(e *entry) {
		if e.undelivered && v.complete() { // the last edge has got tls.acme, or responds again
			e.undelivered, e.retryAt = false, time.Time{}
		}
		st = v.standing(name, m.o.Edge, e.report(s.CA))
		news = st.problem != "" && st.problem != e.problem && e.due(s.CA)
		if news {
			e.problem = st.problem
		}
	})
	if news {
		m.faults.Of("other", name).Warn(m.o.Log, "another edge got no certificate from the CA", "certificate", name, "error", st.problem, "retry_in", st.backoff.Round(time.Second))
	}
	return st
}

// claim orders name unless another edge does. The claim is visible before the edge requests those of the others:
// of two edges that claim at once, at least one sees the other's claim and withdraws. A claim ends with its edge.
func (m *Manager) claim(ctx context.Context, s *Settings, name string) {
	m.with(name, func(e *entry) { e.claimed = true })
	defer m.with(name, func(e *entry) { e.claimed = false })
	v := m.survey(ctx, s, name)
	st := m.standing(v, s, name)
	if !st.first || st.claimed || st.backoff > 0 || m.inCluster(s) && m.doubt.lasts(v) || m.current() != s {
		return
	}
	m.o.Log.Info("ordering a certificate", "certificate", name, "url", s.CA)
	c, err := m.order(ctx, s, name, v, st.failed)
	if err == nil && !m.adopt(name, c, false) && slices.Contains(m.due(), name) {
		err = &refusal{err: fmt.Errorf("%w, which is older than the one in force", errLost)}
	}
	switch {
	case err == nil:
		m.metrics.issued.Inc()
		m.publish()
		m.save()
		// An edge that misses this requests the certificate when its own is due. That of the own host is deposited instead.
		if own, _ := m.ownCertificate(); name != own {
			m.broadcast(ctx, &request{CA: s.CA, Certificates: map[string][]byte{name: c.text}})
		}
	case ctx.Err() == nil:
		m.failed(s, name, err, v, st.failed)
	}
}

// order tries each type of challenge until the CA accepts one. After a refusal of any edge's order it tries one
// type, and they take turns.
func (m *Manager) order(ctx context.Context, s *Settings, name string, v *survey, before tally) (c *certificate, err error) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	o := order{name: name, announce: func(c challenge) error {
		if err := m.learn(c, true); err != nil {
			return err
		}
		m.broadcast(ctx, &request{CA: s.CA, Challenge: &c})
		return nil
	}}
	// A replacement (RFC 9773 section 5) is exempt from rate limits, but a CA may refuse it for reasons of its own,
	// so two of four attempts are plain orders: one for each type of challenge.
	m.with(name, func(e *entry) {
		o.renewal = e.held != nil
		if e.held != nil && v.usable(e.held.Account, s) && (before.Failures+1)%4 < 2 {
			o.replaces = e.held
		}
	})
	ways := slices.DeleteFunc([]way{{byHTTP, s.HTTP}, {byTLS, s.TLS}}, func(w way) bool { return w.listener == "" })
	if before.Refused > 0 && len(ways) > 0 {
		ways = ways[(before.Refused-1)%len(ways):][:1]
	} else if m.preferTLS {
		slices.Reverse(ways)
	}
	err = errors.New("no listener can respond to a challenge")
	for i, w := range ways {
		o.way, o.account = w, m.nextAccount()
		if o.replaces != nil {
			o.account = o.replaces.Account
		} else if !v.usable(o.account, s) {
			o.account = nil
		}
		c, used, failure := m.authorityOf(s).order(ctx, &o)
		if used != nil {
			m.keepAccount(used)
		}
		if failure == nil {
			m.preferTLS = w.kind == byTLS
			return c, nil
		}
		if i == 0 {
			err = failure
		} else {
			err = fmt.Errorf("%w; before that, %w", failure, err) // errors.As finds the first
		}
		if r, ok := errors.AsType[*refusal](failure); !ok || !r.challenge {
			break
		}
	}
	return nil, err
}

// failed notes that an order failed, after so many others in the cluster. V is the survey before the order.
func (m *Manager) failed(s *Settings, name string, err error, v *survey, before tally) {
	count, wait := before.after(err)
	var next failureState
	hint := "check tls.acme.ca and ca_file, and that this machine can reach the CA"
	if r, refused := errors.AsType[*refusal](err); refused {
		hint = "after fixing the cause, reload to try again at once"
		switch {
		case r.limited:
			next.limitedBy, hint = s.CA, "a reload does not shorten the wait"
		case r.rejected != 0:
			next.rejected, hint = r.rejected, "the next attempt registers a new account"
		case r.challenge:
			hint = "the name must resolve to this node or its cluster, with port 80 leading to listen or port 443 to tls.listen; " + hint
			next.undelivered = count.Lost == 0 && len(v.responses) < len(v.members)
			if next.undelivered {
				hint = "some edges have no tls.acme or do not respond; " + hint
			}
		}
		m.metrics.refused.Inc()
	} else {
		m.metrics.unreachable.Inc()
	}
	if now := m.current(); now != s && now.CA != next.limitedBy { // a reload during the order may have fixed the cause
		wait = time.Second
	}
	problem := fmt.Sprintf("%.*s (%s)", maxProblem, err.Error(), hint)
	m.with(name, func(e *entry) {
		next.tally, next.retryAt, next.rejected = e.plus(count), time.Now().Add(wait), cmp.Or(next.rejected, e.rejected)
		e.failureState, e.problem = next, problem
	})
	m.o.Log.Error("no certificate from the CA: the node serves on with what it has", "certificate", name, "error", problem, "retry_in", wait)
}

// fetchAdvice learns from the CA when to renew (ARI, RFC 9773). That is how it demands early renewal before a revocation.
func (m *Manager) fetchAdvice(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, adviceTimeout)
	defer cancel()
	s := m.current()
	for _, name := range s.Names {
		var c *certificate
		m.with(name, func(e *entry) {
			if !e.due(s.CA) && !time.Now().Before(e.adviseAt) {
				c = e.held
			}
		})
		if c == nil || ctx.Err() != nil {
			continue
		}
		w, again, err := m.authorityOf(s).advice(ctx, c)
		if err != nil && !errors.Is(ctx.Err(), context.Canceled) {
			again = time.Hour
			m.faults.Any("advice").Among(name).Warn(m.o.Log, "the CA does not say when to renew: the certificate stays in force, and is renewed as planned", "certificate", name, "error", err, "retry_in", again)
		}
		m.with(name, func(e *entry) {
			if e.held != c || m.settings != s { // after a reload the CA is queried anew
				return
			}
			e.adviseAt = time.Now().Add(min(max(again, time.Minute), 24*time.Hour))
			if w != nil {
				e.renewAt = c.renewAt(w)
				if e.due(s.CA) {
					e.renewAt = time.Now() // so that this round ends without a sleep
				}
			}
		})
	}
}

// authorityOf returns the client for s. It is kept, and with it its connection to the CA.
func (m *Manager) authorityOf(s *Settings) *authority {
	if m.authority == nil || !m.authority.serves(s) {
		m.authority = newAuthority(s, m.o.Log)
	}
	return m.authority
}

func (m *Manager) nextAccount() *account {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.account
}

// keepAccount keeps a for later orders, also after a failed one: CAs limit new accounts, and some bind only one.
func (m *Manager) keepAccount(a *account) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.account, m.accountSaved = a, false
}
