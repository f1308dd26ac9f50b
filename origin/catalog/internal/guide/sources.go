package guide

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

// Wants says what is to be read.
type Wants struct {
	Sources   []string // files and URLs; an earlier one wins
	Zone      *time.Location
	Languages []string      // the preferred ones
	Every     time.Duration // how often a URL is requested
	Limit     int64         // the most bytes of a source, decompressed
	// Channels has the [Key] of each wanted channel, and for how long its past programmes are kept after a source has
	// dropped them.
	Channels map[string]time.Duration
	// Revision rises by one whenever Channels have other keys, which spares a look at each. 0: they may always differ.
	Revision uint64
	// Added has the keys that the Revision before lacked. Each call has them, since a source may miss one.
	Added []string
	// Hosts has the sources that a partner's list names, each with the only private host that it may lead to.
	Hosts map[string]string
	// Roles has those of the sources. One that it lacks is the operator's.
	Roles map[string]Role

	// CheckMemory returns an error unless so many bytes are free. nil: there are enough.
	CheckMemory func(need int64, what, remedy string) error
	WithEdge    bool // an edge in this process keeps the programmes too
}

// A Status says how a source is.
type Status struct {
	Source      string    // without secrets
	Checked     time.Time // when it was last read or requested, also in vain; zero: not since the start
	Read        time.Time // when its last good EPG was read; zero: never
	Channels    int       // wanted ones that have programmes in that
	Programmes  int
	Ends        time.Time // the last of those
	Problem     string    // a sentence that names the source; "": none
	ProblemCode problem.Code

	Lists []string // as in its [Role]
	Shift api.Seconds

	Encoding string    // likewise
	Guess    api.Guess // about its last good EPG
}

// Sources follows XMLTV files and URLs, and has the last good EPG of each.
type Sources struct {
	disk  Disk
	log   *slog.Logger
	count func(ok bool)

	guide    atomic.Pointer[Guide]
	statuses atomic.Pointer[[]Status]
	restored sync.Once

	// After Restore only Refresh uses what follows.
	all       []*source
	downloads sync.WaitGroup
}

// NewSources returns Sources with the titles and logos that an earlier one has saved on the disk, if that has a Dir. It
// calls count at each reading.
func NewSources(disk Disk, log *slog.Logger, count func(ok bool)) *Sources {
	s := &Sources{disk: disk, log: log, count: count}
	s.statuses.Store(new([]Status))
	s.restore(context.Background(), false)
	return s
}

// Restore returns when the saved programmes are there too. That takes seconds for a large EPG. If ctx ends first, they
// never are.
func (s *Sources) Restore(ctx context.Context) { s.restored.Do(func() { s.restore(ctx, true) }) }

func (s *Sources) restore(ctx context.Context, whole bool) {
	s.all = nil
	for i := 0; i < MaxSources && s.disk.Dir != ""; i++ {
		h, r, err := restore(ctx, s.copyName(i), s.disk, whole)
		if err == nil {
			s.all = append(s.all, &source{head: h, good: r, saved: i + 1})
		} else if whole && ctx.Err() == nil && !errors.Is(err, fs.ErrNotExist) {
			s.log.Warn("the copy of the last good EPG cannot be read: programmes that catalog.guide no longer has are lost", "file", s.copyName(i), "error", err)
		}
	}
	s.merge()
}

// MaxSources is how many sources there may be.
const MaxSources = 64

// copyName returns where the EPG of the source at an index is saved.
func (s *Sources) copyName(i int) string {
	if i == 0 {
		return filepath.Join(s.disk.Dir, "guide.json")
	}
	return filepath.Join(s.disk.Dir, fmt.Sprintf("guide-%d.json", i+1))
}

// Guide returns the last good EPG of all sources: the same pointer until it changes.
func (s *Sources) Guide() *Guide { return s.guide.Load() }

// Statuses returns how each source is. The caller must not change them.
func (s *Sources) Statuses() []Status { return *s.statuses.Load() }

// IsLoading reports whether the saved programmes, or the first ones of a source, are still being read.
func (s *Sources) IsLoading() bool {
	all := s.Statuses()
	return len(all) == 0 || slices.ContainsFunc(all, func(s Status) bool { return s.Checked.IsZero() && s.Read.IsZero() })
}

// Wait returns when no download runs. They end with the context of Refresh.
func (s *Sources) Wait() { s.downloads.Wait() }

// Refresh reads the sources that have changed or have newly wanted channels, and starts the downloads that are due. It
// waits for none of those. Calls must not overlap.
func (s *Sources) Refresh(ctx context.Context, w Wants) {
	s.Restore(ctx)
	if ctx.Err() != nil {
		return
	}
	if len(w.Sources) == 0 { // what is saved stays, for the key may be missing by mistake
		s.statuses.Store(new([]Status))
		return
	}
	s.arrange(w.Sources[:min(len(w.Sources), MaxSources)], w.Roles)
	for i, from := range s.all {
		began := time.Now()
		r, err := from.refresh(ctx, &w, s.disk, &s.downloads)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			from.failure = fmt.Sprintf("catalog.guide %s cannot be used, so the last good EPG stays: %v", from.shown, err)
			if _, isListed := w.Hosts[from.name]; isListed {
				from.failure += " (a partner's list names it: weir source set NAME --no-epg leaves it out)"
			}
		case r != nil:
			s.count(true)
			s.merge()
			s.log.Info("catalog.guide read", "file", from.shown, "channels", len(r.Channels), "took", time.Since(began).Round(time.Millisecond))
			if r.guess.Line > 0 {
				s.log.Warn("the encoding of catalog.guide is a guess", "file", from.shown, "error", r.guess.String())
			}
		}
		if text := from.problem(); text != from.said {
			from.said = text
			if text != "" {
				s.log.Warn("catalog.guide needs attention", "error", text)
			}
			if from.failure != "" {
				s.count(false)
			}
		}
		s.publish(w.Roles)
		if from.saved != i+1 && from.good != nil && s.disk.Dir != "" {
			from.saved = i + 1
			if err := save(ctx, s.copyName(i), from.head, from.good); err != nil && ctx.Err() == nil {
				s.log.Warn("the EPG cannot be copied to store.dir, so a restart needs a good catalog.guide", "error", err)
			}
		}
	}
}

// arrange makes the sources those that are named. A new one takes over the EPG of one that is gone, until it has its
// own: the operator has probably changed its name or its password.
func (s *Sources) arrange(names []string, roles map[string]Role) {
	isAsNamed := func(from *source, name string) bool {
		return from.name == name && slices.Equal(from.head.Owners, roles[name].owners())
	}
	if slices.EqualFunc(s.all, names, isAsNamed) {
		return
	}
	left, all := s.all, make([]*source, len(names))
	for i, name := range names {
		if at := slices.IndexFunc(left, func(from *source) bool { return from.head.Source == digest([]byte(name)) }); at >= 0 {
			all[i] = left[at]
			left = slices.Delete(left, at, at+1)
		}
	}
	for _, gone := range left {
		if gone.cancel != nil {
			gone.cancel()
		}
	}
	for i, name := range names {
		owners := roles[name].owners()
		if all[i] == nil {
			all[i] = &source{head: head{Source: digest([]byte(name)), Owners: owners}}
			at := slices.IndexFunc(left, func(gone *source) bool { return gone.passesTo(i, owners) })
			if at >= 0 {
				all[i].good, all[i].head.Read, all[i].saved = left[at].good, left[at].head.Read, left[at].saved
				left = slices.Delete(left, at, at+1)
			}
		}
		if !slices.Equal(all[i].head.Owners, owners) {
			all[i].head.Owners, all[i].saved = owners, 0
		}
		all[i].name, all[i].shown = name, Shown(name)
	}
	for i := 0; i < MaxSources && s.disk.Dir != ""; i++ {
		if i < len(all) && all[i].good != nil {
			continue
		}
		if err := os.Remove(s.copyName(i)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			s.log.Warn("the copy of an EPG that catalog.guide no longer names stays in store.dir", "error", err)
		}
	}
	s.all = all
	s.merge()
}

// passesTo reports whether the EPG of a source that is gone may go to a new one at an index.
func (s *source) passesTo(i int, owners []string) bool {
	if s.head.Owners == nil { // a copy of 1.1, which gave a list's EPG none of the list's options
		return s.saved == i+1
	}
	return shareAnOwner(s.head.Owners, owners)
}

// merge publishes the EPG of all sources.
func (s *Sources) merge() {
	g := &Guide{}
	for _, from := range s.all {
		if from.good != nil {
			g.layers = append(g.layers, newLayer(from))
		}
	}
	s.guide.Store(g)
}

func (s *Sources) publish(roles map[string]Role) {
	all := make([]Status, len(s.all))
	for i, from := range s.all {
		all[i] = Status{Source: from.shown, Checked: from.checked, Read: from.head.Read, Problem: from.said, ProblemCode: from.problemCode()}
		all[i].Lists, all[i].Shift = roles[from.name].Lists, api.Seconds(roles[from.name].Shift)
		all[i].Encoding = roles[from.name].Encoding
		if r := from.good; r != nil {
			all[i].Guess = api.Guess(r.guess)
			all[i].Channels, all[i].Programmes, all[i].Ends = r.channels, r.programmes, r.ends
		}
	}
	s.statuses.Store(&all)
}
