package catalog

import (
	"context"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/storage/pieces"
	"weir/origin/catalog/internal/guide"
)

// A channelPieces says which pieces of the EPG have the programmes of a channel. The exported fields are saved.
type channelPieces struct {
	ID   string // for apps
	Keys []pieces.Key

	// These spare the next text the work for what stays.
	source   programmeSource
	guide    *guide.Guide // within which the outlines hold
	outlines []uint64     // the hash of each piece's
}

func (c *channelPieces) isFrom(s programmeSource) bool {
	return s != programmeSource{} && s == c.source
}

// A programmeSource has all that decides about the programmes of a channel. It is zero for one whose programmes may
// change unnoticed.
type programmeSource struct {
	filed         *guide.Channel
	told          *Programme // the first; a change replaces the slice
	title         string
	catchUp, past time.Duration
	hour          int64
}

func sourceOf(c *channel, hour time.Time) programmeSource {
	if c.hasMovingProgrammes() {
		return programmeSource{}
	}
	s := programmeSource{filed: c.filed, title: c.Title, catchUp: c.CatchUp, past: c.past(), hour: hour.Unix()}
	if len(c.told) > 0 {
		s.told = &c.told[0]
	}
	return s
}

// An epgWriter makes one text of the EPG. It outlines the channels whose sources are new, renders the pieces whose
// outline is, and compresses and writes those whose text is.
type epgWriter struct {
	view     *view    // in the hour of the text
	head     []string // the pieces before the first programme
	builder  *pieces.Builder
	seed     maphash.Seed
	earlier  map[string]channelPieces // by name
	restored bool                     // those are from before a restart

	channels map[string]channelPieces
	stoodIn  bool // some have the programmes from before the restart
	text     []byte
}

func newEPGWriter(v *view, seed maphash.Seed, earlier map[string]channelPieces, restored bool) *epgWriter {
	return &epgWriter{view: v, head: v.headPieces(), seed: seed, earlier: earlier, restored: restored}
}

// wouldRepeat reports whether the text would be the last one.
func (w *epgWriter) wouldRepeat(last *epgText) bool {
	return !w.restored && strings.Join(w.head, "") == last.head && w.hasProgrammesOf(w.view.all.channels)
}

// hasProgrammesOf reports whether the earlier pieces still have the programmes of these channels.
func (w *epgWriter) hasProgrammesOf(channels []*channel) bool {
	for _, c := range channels {
		was := w.earlier[c.Name]
		if was.isFrom(sourceOf(c, w.view.hour)) {
			continue
		}
		isSame := func(p piece, known uint64) bool {
			outline, err := w.outlineOf(p)
			return err == nil && outline == known
		}
		if was.guide != w.view.guide || !slices.EqualFunc(w.view.programmePieces(c), was.outlines, isSame) {
			return false
		}
		was.source = sourceOf(c, w.view.hour)
		w.earlier[c.Name] = was
	}
	return true
}

func (w *epgWriter) outlineOf(p piece) (_ uint64, err error) {
	w.text, err = p(w.text[:0], false)
	return maphash.Bytes(w.seed, w.text), err
}

func (w *epgWriter) write(ctx context.Context) (*epgText, error) {
	w.channels = make(map[string]channelPieces, len(w.view.all.channels))
	var all []*pieces.Piece
	add := func(lines string) error {
		text := []byte(lines)
		p, err := w.builder.Add(pieces.KeyOf(text), func() ([]byte, error) { return text, nil })
		all = append(all, p)
		return err
	}
	for _, lines := range w.head {
		if err := add(lines); err != nil {
			return nil, err
		}
	}
	var runs []epgRun
	for _, c := range w.view.all.channels {
		some, err := w.addChannel(c)
		if err != nil {
			return nil, err
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if len(some) > 0 {
			runs = append(runs, epgRun{c.id, some})
			all = append(all, some...)
		}
	}
	if err := add(xmltvFoot); err != nil {
		return nil, err
	}
	set, err := w.builder.Finish()
	if err != nil {
		return nil, err
	}
	return newEPGText(set, all, strings.Join(w.head, ""), runs), nil
}

// addChannel returns the pieces with a channel's programmes.
func (w *epgWriter) addChannel(c *channel) ([]*pieces.Piece, error) {
	was, source := w.earlier[c.Name], sourceOf(c, w.view.hour)
	standsIn := w.restored && (w.view.loading || c.isLoading())
	if was.ID == c.id && (standsIn || was.isFrom(source)) {
		if all, err := w.builder.Reuse(was.Keys); err == nil { // else they are made anew
			w.channels[c.Name] = was
			w.stoodIn = w.stoodIn || standsIn
			return all, nil
		}
	}
	made := channelPieces{ID: c.id, source: source, guide: w.view.guide}
	var all []*pieces.Piece
	for _, p := range w.view.programmePieces(c) {
		outline, err := w.outlineOf(p)
		if err != nil {
			return nil, err
		}
		render := sync.OnceValues(func() (_ []byte, err error) {
			w.text, err = p(w.text[:0], true)
			return w.text, err
		})
		var key pieces.Key
		if i := slices.Index(was.outlines, outline); i >= 0 && was.guide == made.guide {
			key = was.Keys[i]
		} else if whole, err := render(); err != nil {
			return nil, err
		} else {
			key = pieces.KeyOf(whole)
		}
		added, err := w.builder.Add(key, render)
		if err != nil {
			return nil, err
		}
		made.Keys, made.outlines = append(made.Keys, key), append(made.outlines, outline)
		all = append(all, added)
	}
	w.channels[c.Name] = made
	return all, nil
}
