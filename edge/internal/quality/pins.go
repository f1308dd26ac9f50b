package quality

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	pinLife = time.Minute // for which a pin stays at least, after its last use
	maxPins = 1 << 18     // at some 50 bytes each
)

// pins are the ceilings with which sessions have started. A session without a ceiling needs none.
type pins struct {
	any atomic.Bool

	mu         sync.Mutex // guards what follows
	young, old map[uint64]Ceiling
	since      time.Time // when young began
}

func (p *pins) get(session uint64) Ceiling {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c, ok := p.old[session]; ok {
		delete(p.old, session)
		p.add(session, c)
	}
	return p.young[session]
}

// put returns the ceiling that the session has from now on. That is none if there is no room to remember it.
func (p *pins) put(session uint64, c Ceiling) Ceiling {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.old, session)
	delete(p.young, session)
	if c.IsSet() && len(p.young)+len(p.old) < maxPins {
		p.add(session, c)
	}
	return p.young[session]
}

// add needs p.mu.
func (p *pins) add(session uint64, c Ceiling) {
	if p.young == nil {
		p.young = map[uint64]Ceiling{}
	}
	p.young[session] = c
	p.any.Store(true)
}

func (p *pins) expire(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.since) >= pinLife {
		p.old, p.young, p.since = p.young, nil, now
		p.any.Store(len(p.old) > 0)
	}
}
