package apps

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"sync"

	"weir/edge/internal/personal"
	"weir/internal/base/loadcache"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// minRows is from how many rows on a part of a list ends with its piece. Shorter parts would compress badly.
const minRows = 64

// A listRow is an object in a list of the Xtream Codes API.
type listRow struct {
	entries []*lineup.Entry // a channel, a movie, or the episodes of a series
	num     int
	source  string // stands for the pieces that it is made of, and for the viewer's choice of its images
}

// A sharedList is one of the API's lists for all viewers at a site who have the same choice.
type sharedList struct {
	*lister
	kind     string // live, vod or series
	category int    // 0: all
	blocks   []block
	images   bits // whether the viewers may request each of [seriesImages]
}

// list responds with channels, movies or series, or with their categories.
func (s *Server) list(ctx context.Context, r *apiRequest) (*web.Response, error) {
	l, v := r.lineup, &r.account.Viewer
	action, category := r.Get("action"), r.number("category_id")
	ofCategories := strings.HasSuffix(action, "_categories")
	if ofCategories {
		category = 0
	} else if category != 0 && category != ungrouped.ID && !slices.ContainsFunc(l.Groups, func(g *lineup.Set) bool { return g.ID == category }) {
		return jsonResponse([]object{})
	}
	list, err := s.listOf(ctx, l, v, strings.Split(action, "_")[1], category)
	if err != nil {
		return nil, err
	}
	d := &personal.Shared{Type: jsonType, Fill: v.Prefix, Key: []string{action, v.Site}}
	if ofCategories {
		d.Parts = []personal.Part{{Key: list.key(), Write: list.writeCategories}}
	} else if d.Parts, err = s.partsOf(ctx, list); err != nil {
		return nil, err
	}
	return s.opts.Writer.Share(ctx, r.req, d)
}

func (s *Server) listOf(ctx context.Context, l *lineup.Lineup, v *Viewer, kind string, category int) (*sharedList, error) {
	blocks, err := s.listed(ctx, l, v)
	if err != nil {
		return nil, err
	}
	list := &sharedList{kind: kind, category: category}
	list.blocks = slices.DeleteFunc(blocks, func(b block) bool { return b.hasChannels() != (kind == "live") })
	if kind == "series" {
		list.images, err = loadcache.Compute(ctx, s.choices, "images "+l.Version+v.Reach, func() (bits, int64, error) {
			chosen, err := inTurn(ctx, s, func() bits { return bitsOf(seriesImages(l), v.Opens) })
			return chosen, int64(len(chosen)), err
		})
	}
	opened := sync.OnceValue(func() map[string]bool {
		all := map[string]bool{}
		for i, path := range seriesImages(l) {
			all[path] = list.images.has(i)
		}
		return all
	})
	list.lister = &lister{l, &Viewer{Site: v.Site, Opens: func(path string) bool { return opened()[path] }}, personal.Hole}
	return list, err
}

// seriesImages returns those that a viewer may not be allowed to request.
func seriesImages(l *lineup.Lineup) (paths []string) {
	for _, s := range l.Series {
		for _, image := range []string{s.Image, s.Backdrop} {
			if isOwnImage(image) {
				paths = append(paths, image)
			}
		}
	}
	return paths
}

// key stands for all that the rows depend on.
func (l *sharedList) key() string {
	text := []byte(l.kind + " " + digits(l.category) + " " + l.Version + string(l.images))
	for _, b := range l.blocks {
		text = append(text, b.chosen...)
	}
	sum := sha256.Sum256(text)
	return string(sum[:])
}

// A cut is the end of a part of a list.
type cut struct {
	key string // stands for the part's text
	end int    // in the rows
}

// partsOf returns the parts of a list. One is written again only if its pieces change, or the numbers of its rows.
func (s *Server) partsOf(ctx context.Context, l *sharedList) ([]personal.Part, error) {
	rows := sync.OnceValue(l.rows)
	cuts, err := loadcache.Compute(ctx, s.choices, l.key(), func() ([]cut, int64, error) {
		cuts, err := inTurn(ctx, s, func() []cut { return l.cut(rows()) })
		return cuts, int64(blockCost * len(cuts)), err
	})
	parts, start := []personal.Part{literal("[")}, 0
	for _, c := range cuts {
		from := start
		parts = append(parts, personal.Part{Key: c.key, Write: func(w io.Writer) error { return l.writeRows(w, rows()[from:c.end], from == 0) }})
		start = c.end
	}
	return append(parts, literal("]")), err
}

func literal(text string) personal.Part {
	return personal.Part{Key: text, Write: func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	}}
}

func (l *sharedList) cut(rows []listRow) (cuts []cut) {
	inputs := []byte("first")
	for i, start := 0, 0; i < len(rows); i++ {
		r := rows[i]
		if i == start || r.source != rows[i-1].source {
			inputs = append(append(inputs, r.source...), '\n')
		}
		inputs = l.appendIDs(inputs, r)
		if end := i + 1; end == len(rows) || end-start >= minRows && r.source != rows[end].source {
			sum := sha256.Sum256(inputs)
			cuts = append(cuts, cut{string(sum[:]), end})
			inputs, start = inputs[:0], end
		}
	}
	return cuts
}

// appendIDs appends what a row's text depends on beside its source.
func (l *sharedList) appendIDs(dst []byte, r listRow) []byte {
	dst = binary.AppendUvarint(dst, uint64(r.num))
	dst = binary.AppendUvarint(dst, uint64(len(r.entries)))
	for _, e := range r.entries {
		dst = binary.AppendUvarint(dst, uint64(e.ID))
		for _, name := range e.Groups {
			dst = binary.AppendUvarint(dst, uint64(l.Group(name).ID))
		}
	}
	return dst
}

// rows returns those of the category, with their numbers.
func (l *sharedList) rows() []listRow {
	rows := l.allRows()
	if l.kind == "live" {
		giveWholeNumbers(rows)
	}
	if l.category != 0 {
		rows = slices.DeleteFunc(rows, func(r listRow) bool { return !l.isInCategory(r) })
	}
	if l.kind == "live" {
		return rows
	}
	for i := range rows {
		rows[i].num = i + 1
	}
	if l.kind == "series" {
		l.addSets(rows)
	}
	return rows
}

// allRows returns those of all categories. The episodes of a series stand together.
func (l *sharedList) allRows() []listRow {
	rows := make([]listRow, 0, map[string]int{"live": len(l.Channels), "vod": len(l.Videos), "series": len(l.Series)}[l.kind])
	for _, b := range l.blocks {
		source := b.piece.Hash + digits(b.nth)
		for i, e := range b.entries {
			if !b.chosen.has(i) || l.kind != "live" && (e.Series != "") != (l.kind == "series") {
				continue
			}
			if l.kind != "series" || len(rows) == 0 || rows[len(rows)-1].entries[0].Series != e.Series {
				rows = append(rows, listRow{entries: b.entries[i : i+1 : i+1], source: source})
				continue
			}
			series := &rows[len(rows)-1]
			series.entries = append(series.entries, e)
			if !strings.HasSuffix(series.source, source) {
				series.source += source
			}
		}
	}
	return rows
}

func (l *sharedList) isInCategory(r listRow) bool {
	groups := r.groups()
	return len(groups) == 0 && l.category == ungrouped.ID || slices.ContainsFunc(groups, func(name string) bool { return l.Group(name).ID == l.category })
}

func (r listRow) groups() []string {
	if len(r.entries) == 1 {
		return r.entries[0].Groups
	}
	return groupsOf(r.entries)
}

// addSets adds the series themselves to the sources of their rows.
func (l *sharedList) addSets(rows []listRow) {
	hashes := make(map[*lineup.Set]string, len(l.Series))
	for _, p := range l.Pieces {
		for _, s := range p.Series {
			hashes[s] = p.Hash
		}
	}
	for i, r := range rows {
		s := l.SeriesOf(r.entries[0])
		rows[i].source += hashes[s] + digits(flag(l.cover(s, r.entries[0]) == s.Image)) + digits(flag(l.Backdrop(s) == s.Backdrop))
	}
}

// giveWholeNumbers gives each channel a different number: its own, or else the next that is free. A lineup has them by
// their numbers, and those without one last.
func giveWholeNumbers(channels []listRow) {
	own := func(i int) int { return channels[i].entries[0].Number }
	next, ahead := 1, 0
	for i := range channels {
		if own(i) != 0 && (i == 0 || own(i) != own(i-1)) {
			channels[i].num = own(i)
			next = max(next, own(i)+1)
			continue
		}
		for ; ahead < len(channels) && own(ahead) <= next; ahead++ {
			next = max(next, own(ahead)+1)
		}
		channels[i].num = next
		next++
	}
}

// writeRows writes some objects of a list of JSON.
func (l *sharedList) writeRows(w io.Writer, rows []listRow, areFirst bool) error {
	escaped, hole := []byte(`"`+l.Site+`\u0000/`), []byte(`"`+l.Site+personal.Hole+"/") // the link goes only into URLs of this site
	var text []byte
	for i, r := range rows {
		one, err := json.Marshal(l.objectOf(r))
		if err != nil {
			return err
		}
		if i > 0 || !areFirst {
			text = append(text, ',')
		}
		text = append(text, bytes.ReplaceAll(one, escaped, hole)...)
	}
	_, err := w.Write(text)
	return err
}

func (l *sharedList) objectOf(r listRow) any {
	switch l.kind {
	case "live":
		return l.channel(r.entries[0], r.num)
	case "vod":
		return l.movie(r.entries[0], r.num)
	}
	return l.show(r.entries, r.num)
}

// writeCategories writes them in the order of their first entries, which for channels is the operator's.
func (l *sharedList) writeCategories(w io.Writer) error {
	all, seen := []object{}, map[*lineup.Set]bool{}
	add := func(g *lineup.Set) {
		if !seen[g] {
			seen[g] = true
			all = append(all, object{"category_id": digits(g.ID), "category_name": g.Name, "parent_id": 0})
		}
	}
	for _, r := range l.allRows() {
		names := r.groups()
		if len(names) == 0 {
			add(ungrouped)
		}
		for _, name := range names {
			add(l.Group(name))
		}
	}
	text, err := json.Marshal(all)
	if err != nil {
		return err
	}
	_, err = w.Write(text)
	return err
}
