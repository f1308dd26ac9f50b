package catalog

import (
	"cmp"
	"context"
	"hash/maphash"
	"reflect"
	"slices"
	"sync"
	"time"

	"weir/internal/base/cowmap"
	"weir/internal/base/ordered"
	"weir/internal/protocol/lineup"
	"weir/internal/storage/pieces"
	"weir/origin/catalog/internal/guide"
)

// The pieces of the EPG are in a group for each section, and a last one with what stands before and after them all.
type (
	epgSet   = pieces.Set[[]savedChannel]
	epgGroup = pieces.Group[[]savedChannel]
)

type sectionRun = ordered.Run[*channel, *epgSection]

// An epgSection has the lines of some neighbouring channels, and their programmes. It never changes once it is written.
type epgSection struct {
	sectionText

	channels []channelPieces // in their order
	moving   []int           // those whose programmes may change unnoticed
	stoodIn  bool            // some have the programmes from before a restart
}

// A sectionText describes the pieces of a section. It keeps no guide in memory.
type sectionText struct {
	lines, programmes *epgPart
	linePieces        int               // so many have the lines, and the others the programmes
	runs              map[string]epgRun // by path
	digest            string
}

// An epgRun says which pieces of a group have the programmes of one channel.
type epgRun struct {
	from, to int
}

// A savedChannel says which pieces of the EPG have the programmes of a channel.
type savedChannel struct {
	Name string
	ID   string // for apps
	Keys []pieces.Key
}

// A channelPieces is that in the process which has made them.
type channelPieces struct {
	savedChannel

	// These spare the next text the work for what stays.
	source   programmeSource
	filed    *guide.Channel // for which the outlines hold
	outlines []uint64       // the hash of each piece's
}

func (c *channelPieces) isFrom(s programmeSource) bool {
	return s != programmeSource{} && s == c.source
}

// A programmeSource has all that decides about the programmes of a channel. It is zero for one whose programmes may
// change unnoticed.
type programmeSource struct {
	filed         *guide.Channel
	told          *Programme // the first; a change replaces the slice
	title, list   string
	catchUp, past time.Duration
	placeholders  bool
	hour          int64
}

func (v *view) sourceOf(c *channel) programmeSource {
	if c.hasMovingProgrammes() {
		return programmeSource{}
	}
	s := programmeSource{filed: c.filed, title: c.Title, list: c.List.Name, catchUp: c.CatchUp, past: c.past(), hour: v.hour.Unix(),
		placeholders: v.hasPlaceholders()}
	if len(c.told) > 0 {
		s.told = &c.told[0]
	}
	return s
}

// A basis has what decides about the text of all channels.
type basis struct {
	guide *guide.Guide
	hour  int64
	site  string

	placeholders bool
}

// airedFilms has the videos that have described programmes, by name. One that did not exist is nil.
type airedFilms map[string]*film

// note keeps the first version of a video, so that a change in between is noticed later.
func (a airedFilms) note(name string, f *film) {
	if _, isKnown := a[name]; a != nil && !isKnown {
		a[name] = f
	}
}

func (a airedFilms) areAsIn(v *view) bool {
	for name, f := range a {
		if !reflect.DeepEqual(f, v.film(name)) {
			return false
		}
	}
	return true
}

// maxRenumbered is how many channels may get another number before the writer looks at all.
const maxRenumbered = 64

// An epgWriter makes one text of the EPG. It looks at the sections in which a channel has changed, outlines the channels
// there whose sources are new, renders the pieces whose outline is, and compresses and writes those whose text is.
type epgWriter struct {
	view     *view // in the hour of the text
	numbers  cowmap.Map[string]
	seed     maphash.Seed
	restored bool // the earlier pieces are from before a restart
	mayMove  bool // the programmes of schedules and events may be others than in those

	builder *pieces.Builder[[]savedChannel]
	earlier map[string]channelPieces // of the sections that do not stay, by name
	text    []byte
}

// cut returns the sections of the view. Those that are not among the earlier ones, or no longer hold, are yet to be written.
// Some channels have other numbers than in the earlier ones.
func (w *epgWriter) cut(earlier []sectionRun, renumbered []string) []sectionRun {
	if len(renumbered) > maxRenumbered {
		earlier, renumbered = nil, nil
	}
	var stale []*channel
	for _, name := range renumbered {
		stale = append(stale, w.view.channels.Get(name))
	}
	return ordered.Cutter[*channel, *epgSection]{
		Name: func(c *channel) string { return xmlText(c.id) },
		Make: func([]*channel) *epgSection { return &epgSection{} },
		Holds: func(r sectionRun) bool {
			isHere := func(c *channel) bool { return slices.Contains(r.Items, c) }
			return !r.Value.stoodIn && !slices.ContainsFunc(stale, isHere) && (!w.mayMove || w.hasProgrammesOf(r))
		},
	}.Cut(w.view.all.channels, earlier)
}

// hasProgrammesOf reports whether a section still has the programmes of the channels for which they may change unnoticed.
func (w *epgWriter) hasProgrammesOf(r sectionRun) bool {
	isSame := func(p piece, known uint64) bool {
		outline, err := w.outlineOf(p)
		return err == nil && outline == known
	}
	for _, i := range r.Value.moving {
		if !slices.EqualFunc(w.view.programmePieces(r.Items[i]), r.Value.channels[i].outlines, isSame) {
			return false
		}
	}
	return true
}

func (w *epgWriter) outlineOf(p piece) (_ uint64, err error) {
	w.text, err = p(w.text[:0], false)
	return maphash.Bytes(w.seed, w.text), err
}

// write returns the group of pieces for each section, and then that of the frame. It completes the new sections. The
// earlier ones go with the groups of a set, which may be nil, and are none if that is the saved one.
func (w *epgWriter) write(ctx context.Context, sections, earlier []sectionRun, set *epgSet) ([]*epgGroup, error) {
	groups := w.keep(sections, earlier, set)
	for i, r := range sections {
		if groups[i] != nil {
			continue
		}
		var err error
		if groups[i], err = w.writeSection(ctx, r); err != nil {
			return nil, err
		}
	}
	frame := &epgGroup{}
	for _, lines := range []string{xmltvHead, xmltvFoot} {
		p, err := w.builder.AddText([]byte(lines))
		if err != nil {
			return nil, err
		}
		frame.Pieces = append(frame.Pieces, p)
	}
	return append(groups, frame), nil
}

// keep returns the group of each section that stays, and nil for the others. It notes the channels of the groups that go.
func (w *epgWriter) keep(sections, earlier []sectionRun, set *epgSet) []*epgGroup {
	groups, places := make([]*epgGroup, len(sections)), make(map[*epgSection]int, len(sections))
	for i, r := range sections {
		places[r.Value] = i
	}
	w.earlier = map[string]channelPieces{}
	for i, r := range earlier {
		if place, stays := places[r.Value]; stays {
			groups[place] = set.Groups[i]
			w.builder.Keep(set.Groups[i])
			continue
		}
		for _, c := range r.Value.channels {
			w.earlier[c.Name] = c
		}
	}
	if set != nil && len(earlier) == 0 {
		for _, g := range set.Groups {
			for _, c := range g.About {
				w.earlier[c.Name] = channelPieces{savedChannel: c}
			}
		}
	}
	return groups
}

// writeSection completes a new section, and returns its pieces.
func (w *epgWriter) writeSection(ctx context.Context, r sectionRun) (*epgGroup, error) {
	s, g, lines := r.Value, &epgGroup{}, w.view.linesOf(r.Items, w.numbers)
	for text := range slices.Chunk([]byte(lines), lineup.MaxPiece) {
		p, err := w.builder.AddText(text)
		if err != nil {
			return nil, err
		}
		g.Pieces = append(g.Pieces, p)
	}
	s.linePieces, s.runs = len(g.Pieces), map[string]epgRun{}
	var runs []lineup.Run
	for i, c := range r.Items {
		made, some, err := w.addChannel(c, s)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		s.channels = append(s.channels, made)
		if c.hasMovingProgrammes() {
			s.moving = append(s.moving, i)
		}
		if len(some) == 0 {
			continue
		}
		run := runOf(c.id, some)
		runs = append(runs, run)
		s.runs[run.Path()] = epgRun{len(g.Pieces), len(g.Pieces) + len(some)}
		g.Pieces, g.About = append(g.Pieces, some...), append(g.About, made.savedChannel)
	}
	s.digest = pieces.Digest(g.Pieces)
	s.lines = newEPGPart(runOf("", g.Pieces[:s.linePieces]), lineup.RunText{XMLTV: lines})
	s.programmes = newEPGPart(runOf("", g.Pieces[s.linePieces:]), lineup.RunText{Runs: runs})
	return g, nil
}

func runOf(guideID string, all []*pieces.Piece) lineup.Run {
	sum, size := pieces.Sum(all)
	return lineup.Run{GuideID: guideID, Size: size, CRC: sum}
}

// addChannel returns the pieces with the programmes of a channel in a section.
func (w *epgWriter) addChannel(c *channel, s *epgSection) (channelPieces, []*pieces.Piece, error) {
	was, source := w.earlier[c.Name], w.view.sourceOf(c)
	standsIn := w.restored && (w.view.loading || c.isLoading())
	if was.ID == c.id && (standsIn || was.isFrom(source)) {
		if all, err := w.builder.Reuse(was.Keys); err == nil { // else they are made anew
			s.stoodIn = s.stoodIn || standsIn
			return was, all, nil
		}
	}
	made := channelPieces{savedChannel: savedChannel{Name: c.Name, ID: c.id}, source: source, filed: c.filed}
	var all []*pieces.Piece
	for _, p := range w.view.programmePieces(c) {
		outline, err := w.outlineOf(p)
		if err != nil {
			return made, nil, err
		}
		render := sync.OnceValues(func() (_ []byte, err error) {
			w.text, err = p(w.text[:0], true)
			return w.text, err
		})
		var key pieces.Key
		if i := slices.Index(was.outlines, outline); i >= 0 && was.filed == made.filed {
			key = was.Keys[i]
		} else if whole, err := render(); err != nil {
			return made, nil, err
		} else {
			key = pieces.KeyOf(whole)
		}
		added, err := w.builder.Add(key, render)
		if err != nil {
			return made, nil, err
		}
		made.Keys, made.outlines = append(made.Keys, key), append(made.outlines, outline)
		all = append(all, added)
	}
	return made, all, nil
}
