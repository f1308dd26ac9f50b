package alerts

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
)

const (
	// recordEvery is how often the oldest origin looks for problems while no alerts make it look more often.
	recordEvery = 30 * time.Second
	// saveEvery is how often the file learns that problems still last. One that begins is saved at once.
	saveEvery = 5 * time.Minute
	// An origin whose settled spells differ from another's tells all for three rounds of reports, at most once a minute.
	tellAllFor, tellAllEvery = 15 * time.Second, time.Minute
	// maxTold is how many recent spells the other reports have. Where there are more, each has some of them by chance.
	maxTold = 24
)

// A past keeps an origin's chronicle in a file, and the same as those of the other origins.
type past struct {
	file  disk.StateFile[spellList]
	saver *disk.Saver
	saved int // the chronicle's changes that the file has; only write uses it

	mu        sync.Mutex // guards the rest
	chronicle *chronicle
	election  election  // of the origin that looks, with or without alerts
	differed  time.Time // when it began to tell all spells
}

func newPast(file string) *past {
	p := &past{file: disk.StateFile[spellList]{Name: file, DirMode: 0o750, Shared: true}, chronicle: newChronicle(), election: newElection()}
	p.saver = disk.NewSaver(file, p.write)
	p.election.stand(true)
	return p
}

// looks reports whether this origin has to look for problems.
func (p *past) looks() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.election.role() != following
}

func (p *past) see(now time.Time, sightings []spell) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.chronicle.see(now, sightings) {
		p.saver.Wake()
	}
}

// A pastNote is what an origin tells the others of its chronicle.
type pastNote struct {
	candidate
	Before int64   `json:"before"`           // the spells that ended before have settled
	Sum    uint64  `json:"sum,string"`       // of those
	Spells []spell `json:"spells,omitempty"` // some of the others, or all
}

func (p *past) tell() pastNote {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.chronicle.prune(now)
	before, all := settledBefore(now), now.Sub(p.differed) < tellAllFor
	told := p.chronicle.those(func(s spell) bool { return all || s.To >= before })
	if !all && len(told) > maxTold {
		rand.Shuffle(len(told), reflect.Swapper(told))
		told = told[:maxTold]
	}
	return pastNote{p.election.self, before, p.chronicle.sum(before), told}
}

func (p *past) hear(n *pastNote) {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.election.hear(n.candidate)
	if p.chronicle.merge(now, n.Spells) {
		p.saver.Wake()
	}
	if p.chronicle.sum(n.Before) != n.Sum && now.Sub(p.differed) >= tellAllEvery {
		p.differed = now
	}
}

// A spellList is the content of [Options.PastFile], and what an edge gets from an origin.
type spellList struct {
	Spells []spell `json:"spells"`
}

func (p *past) load() error {
	var list spellList
	if found, err := p.file.Load(&list); !found || err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.chronicle.merge(time.Now(), list.Spells)
	return nil
}

// keepSaved writes the file until ctx is done.
func (p *past) keepSaved(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { _ = p.saver.Run(ctx) }) // it never fails
	for range loop.OnBeat(ctx, saveEvery) {
		p.saver.Wake()
	}
}

func (p *past) write() error {
	p.mu.Lock()
	changes := p.chronicle.changes
	p.mu.Unlock()
	if changes == p.saved || p.file.Name == "" {
		return nil
	}
	_ = p.load() // during an upgrade the former process writes it too. New has warned if it cannot be read
	p.mu.Lock()
	changes = p.chronicle.changes
	list := spellList{p.chronicle.those(func(spell) bool { return true })}
	p.mu.Unlock()
	err := p.file.Save(list)
	if err == nil {
		p.saved = changes
	}
	return err
}

// Past returns what an origin knows of the problems between two times, for [JoinPasts].
func (a *Announcer) Past(from, to time.Time) json.RawMessage {
	a.past.mu.Lock()
	list := spellList{a.past.chronicle.those(func(s spell) bool { return s.To >= from.Unix() && s.From < to.Unix() })}
	a.past.mu.Unlock()
	text, _ := json.Marshal(list) // it has only texts and numbers
	return text
}

// JoinPasts returns each problem that some origins know of once, in the order in which they began.
func JoinPasts(pasts ...json.RawMessage) (all []api.ReportProblem, _ error) {
	c := newChronicle()
	for _, text := range pasts {
		var list spellList
		if err := json.Unmarshal(text, &list); err != nil {
			return nil, fmt.Errorf("read an origin's past problems: %w", err)
		}
		c.merge(time.Now(), list.Spells)
	}
	spells := c.those(func(spell) bool { return true })
	slices.SortFunc(spells, compareSpells)
	for _, s := range spells {
		all = append(all, api.ReportProblem{From: time.Unix(s.From, 0), To: time.Unix(s.To, 0), Code: s.Code, Kind: s.Kind, Subject: s.Subject, Text: s.Text})
	}
	return all, nil
}
