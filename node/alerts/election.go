package alerts

import (
	"crypto/rand"
	"encoding/json"
	"maps"
	"time"

	"weir/internal/base/loop"
)

const (
	// Origins hear each other every five seconds. After doubtAfter without the one in charge, another looks for problems,
	// so that it has seen them for long enough once it takes over.
	doubtAfter    = 10 * time.Second
	takeOverAfter = 20 * time.Second
)

type role int

const (
	following role = iota
	watching       // it looks for problems, and announces none
	inCharge
)

// A candidate is an origin that has alerts set up.
type candidate struct {
	ID    string `json:"id"`
	Since int64  `json:"since"` // in Unix milliseconds by its own clock, so all origins compare the same numbers
}

func (c candidate) precedes(other candidate) bool {
	return c.Since < other.Since || c.Since == other.Since && c.ID < other.ID
}

// An election decides whether this origin is the one that sends.
type election struct {
	self  candidate // Since is 0 while it has no alerts
	heard time.Time // when it last heard one that precedes it, or else began to listen
}

func newElection() election { return election{self: candidate{ID: rand.Text()}} }

// stand says whether the node has alerts set up.
func (e *election) stand(on bool) {
	if !on {
		e.self.Since = 0
	} else if e.self.Since == 0 {
		e.heard = time.Now()
		e.self.Since = e.heard.UnixMilli()
	}
}

func (e *election) role() role {
	switch silence := time.Since(e.heard); {
	case e.self.Since == 0 || silence < doubtAfter:
		return following
	case silence < takeOverAfter:
		return watching
	}
	return inCharge
}

// A note is what an origin tells the others.
type note struct {
	candidate
	history
}

// Tell returns what the other origins have to hear; nil: this one has no alerts.
func (a *Announcer) Tell() json.RawMessage {
	a.mu.Lock()
	n := note{a.election.self, a.tracker.history}
	n.Entries = maps.Clone(n.Entries)
	a.mu.Unlock()
	if n.Since == 0 {
		return nil
	}
	text, _ := json.Marshal(n) // it has only texts and numbers
	return text
}

// Hear takes what another origin tells.
func (a *Announcer) Hear(text json.RawMessage) error {
	var n note
	if err := json.Unmarshal(text, &n); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if n.Since != 0 && n.precedes(a.election.self) {
		a.election.heard = time.Now()
	}
	if a.tracker.merge(n.history) {
		loop.Wake(a.changed)
	}
	return nil
}
