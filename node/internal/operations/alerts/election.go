package alerts

import (
	"crypto/rand"
	"encoding/json"
	"maps"
	"time"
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

// A candidate is an origin that stands in an election.
type candidate struct {
	ID    string `json:"id"`
	Since int64  `json:"since"` // in Unix milliseconds by its own clock, so all origins compare the same numbers
}

func (c candidate) precedes(other candidate) bool {
	return c.Since < other.Since || c.Since == other.Since && c.ID < other.ID
}

// An election decides whether this origin is the one that sends, or the one that looks for the chronicle.
type election struct {
	self  candidate // Since is 0 while it does not stand
	heard time.Time // when it last heard one that precedes it, or else began to listen
}

func newElection() election { return election{self: candidate{ID: rand.Text()}} }

// stand says whether the node is a candidate.
func (e *election) stand(on bool) {
	if !on {
		e.self.Since = 0
	} else if e.self.Since == 0 {
		e.heard = time.Now()
		e.self.Since = e.heard.UnixMilli()
	}
}

func (e *election) hear(other candidate) {
	if other.Since != 0 && other.precedes(e.self) {
		e.heard = time.Now()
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
	Past pastNote `json:"past"`
}

// Tell returns what the other origins have to hear.
func (a *Announcer) Tell() json.RawMessage {
	n := note{Past: a.past.tell()}
	a.mu.Lock()
	if a.election.self.Since != 0 { // it has alerts
		n.candidate, n.history = a.election.self, a.tracker.history
		n.Entries = maps.Clone(n.Entries)
	}
	a.mu.Unlock()
	text, _ := json.Marshal(n) // it has only texts and numbers
	return text
}

// Hear takes what another origin tells.
func (a *Announcer) Hear(text json.RawMessage) error {
	var n note
	if err := json.Unmarshal(text, &n); err != nil {
		return err
	}
	a.past.hear(&n.Past)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.election.hear(n.candidate)
	if a.tracker.merge(n.history) {
		a.saver.Wake()
	}
	return nil
}
