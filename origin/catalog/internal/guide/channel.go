package guide

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"
	"unicode"

	"weir/internal/base/abridge"
	"weir/internal/protocol/lineup"
)

// Bounds of the fields of a [Programme], in bytes. Its XMLTV has the whole texts.
const (
	maxTitle      = 1024
	maxText       = 8192
	maxCategories = 16
	maxLoaded     = 4 << 20 // of the programmes of one list: months of a usual channel
)

// Key returns a channel's XMLTV ID as it is compared: apps disregard case, so EPGs do not keep to one.
func Key(id string) string { return strings.ToLower(strings.TrimSpace(id)) }

// A Channel is what XMLTV says of one channel. Of its programmes only the times and ages are in memory. A nil Channel has none.
type Channel struct {
	Title string `json:"title,omitempty"`
	Logo  string `json:"logo,omitempty"`
	Names string `json:"names,omitempty"` // its display-name elements
	Links string `json:"links,omitempty"` // its icon and url elements

	LogoSource string `json:"-"` // the file or URL that has named Logo, with its secrets

	source          string // likewise, of its programmes
	spool           *Spool
	settled, others []slot   // as [settle] returns them
	below           *Channel // of a later source, which fills the gaps
}

// A slot is a programme in a channel's spool.
type slot struct {
	start, off    uint32 // in Unix seconds, and in bytes
	seconds, size int32  // seconds is negative if the programme has no end
	age           uint8  // of its highest rating
}

// A spooledText has a programme's XMLTV, from behind the attributes start, stop and channel to before the end tag.
type spooledText struct {
	spool *Spool
	off   int64
	size  int32
	age   uint8 // of its highest rating
}

func slotOf(p *Programme) slot {
	return slot{uint32(min(max(p.Start.Unix(), 0), math.MaxUint32)), uint32(p.text.off), int32(min(max(p.End.Unix()-p.Start.Unix(), -1), math.MaxInt32)), p.text.size, p.text.age}
}

func (s slot) end() int64 { return int64(s.start) + int64(s.seconds) }

func (s slot) begins() time.Time { return time.Unix(int64(s.start), 0).UTC() }

func (c *Channel) programmes(slots []slot) []Programme {
	all := make([]Programme, len(slots))
	for i, s := range slots {
		all[i] = Programme{Start: s.begins(), End: time.Unix(s.end(), 0).UTC(), text: spooledText{c.spool, int64(s.off), s.size, s.age}}
	}
	return all
}

// add appends a programme, which is not settled yet.
func (c *Channel) add(start, end time.Time, text []byte) error {
	if len(c.settled) >= maxOfChannel {
		return fmt.Errorf("a channel has more than %d programmes", maxOfChannel)
	}
	if c.spool.Len() > math.MaxUint32 {
		return errors.New("the programmes of this origin's channels take more than 4 GiB")
	}
	c.settled = append(c.settled, slotOf(&Programme{Start: start, End: end, text: spooledText{off: c.spool.Len(), size: int32(len(text)), age: lineup.AgeIn(text)}}))
	_, err := c.spool.Write(text)
	return err
}

// settle settles what was added. Of programmes that are the same in start and text it keeps the longest.
func (c *Channel) settle() error {
	all := slices.Concat(c.settled, c.others)
	slices.SortStableFunc(all, func(a, b slot) int { return cmp.Compare(a.start, b.start) })
	if areConsecutive(all) {
		c.settled, c.others = all, nil
		return nil
	}
	programmes := c.programmes(all)
	dropFalseEnds(programmes)
	kept, inSlot := programmes[:0], map[string]int{}
	for i, p := range programmes {
		if first := i == 0 || all[i-1].start != all[i].start; first && (i+1 == len(all) || all[i+1].start != all[i].start) {
			kept = append(kept, p)
			continue
		} else if first {
			clear(inSlot)
		}
		text, err := AppendXMLTV(nil, &p)
		if err != nil {
			return err
		}
		if at, ok := inSlot[digest(text)]; !ok {
			inSlot[digest(text)], kept = len(kept), append(kept, p)
		} else if p.End.After(kept[at].End) {
			kept[at].End = p.End
		}
	}
	slotsOf := func(all []Programme) []slot {
		slots := make([]slot, len(all))
		for i := range all {
			slots[i] = slotOf(&all[i])
		}
		return slots
	}
	settled, others := settle(kept)
	c.settled, c.others = slotsOf(settled), slotsOf(others)
	return nil
}

// dropFalseEnds takes the end from each sorted programme that has no length although nothing else is on. Some sources
// write the start as the stop of all their programmes. One within another programme is a mere mark, and stays so.
func dropFalseEnds(all []Programme) {
	var taken time.Time // until when a programme is on
	for len(all) > 0 {
		n, start := 0, all[0].Start
		for ; n < len(all) && all[n].Start.Equal(start); n++ {
			end := all[n].End
			if end.Before(start) {
				end = start.Add(usualLength)
			}
			if end.After(taken) {
				taken = end
			}
		}
		for i := 0; i < n && !taken.After(start); i++ {
			all[i].End = time.Time{}
		}
		all = all[n:]
	}
}

// areConsecutive reports whether sorted slots are settled already, as those of most channels are.
func areConsecutive(all []slot) bool {
	for i, s := range all {
		if s.seconds <= 0 || i > 0 && all[i-1].end() > int64(s.start) {
			return false
		}
	}
	return true
}

// shifted returns a channel of one source with programmes that are so much later.
func (c *Channel) shifted(by time.Duration) *Channel {
	if by == 0 {
		return c
	}
	shift := func(slots []slot) []slot {
		slots = slices.Clone(slots)
		for i, s := range slots {
			slots[i].start = uint32(max(s.begins().Add(by).Unix(), 0))
		}
		return slots
	}
	later := *c
	later.settled, later.others = shift(c.settled), shift(c.others)
	return &later
}

// over returns a channel of one source with its gaps filled by another, which may be nil.
func (c *Channel) over(below *Channel) *Channel {
	if below == nil {
		return c
	}
	c = new(*c)
	if c.Logo == "" {
		c.LogoSource = below.LogoSource
	}
	c.Title, c.Logo, c.below = cmp.Or(c.Title, below.Title), cmp.Or(c.Logo, below.Logo), below
	c.Names, c.Links = cmp.Or(c.Names, below.Names), cmp.Or(c.Links, below.Links)
	return c
}

// Between returns the settled programmes that overlap [from, to).
func (c *Channel) Between(from, to time.Time) []Programme {
	if c == nil {
		return nil
	}
	all := c.programmes(overlapping(c.settled, from, to))
	if c.below == nil {
		return all
	}
	for _, p := range c.below.Between(from, to) {
		if len(overlapping(c.settled, p.Start, p.End)) == 0 {
			all = append(all, p)
		}
	}
	slices.SortFunc(all, byStart)
	return all
}

func overlapping(all []slot, from, to time.Time) []slot {
	all = all[sort.Search(len(all), func(i int) bool { return all[i].end() > from.Unix() }):]
	return all[:sort.Search(len(all), func(i int) bool { return !all[i].begins().Before(to) })]
}

// WithOthers returns settled programmes, which may be of any source, and with them those of the channel that share
// their slots or have no length. It may change settled.
func (c *Channel) WithOthers(settled []Programme, from, to time.Time) []Programme {
	all := settled
	for ; c != nil; c = c.below {
		for _, p := range c.programmes(c.others) {
			if !p.Start.Before(to) || !p.End.After(from) {
				continue
			}
			during := Between(settled, p.Start, p.Start.Add(max(p.End.Sub(p.Start), time.Second)))
			if i := slices.IndexFunc(during, func(q Programme) bool { return q.text.spool != c.spool }); i < 0 {
				all = append(all, p)
			} else {
				p.End = during[i].Start
				if p.End.After(p.Start) { // another source hides the rest
					all = append(all, p)
				}
			}
		}
	}
	slices.SortStableFunc(all, byStart)
	return all
}

// Ends returns when the last programme ends, or zero.
func (c *Channel) Ends() (end time.Time) {
	for ; c != nil; c = c.below {
		if n := len(c.settled); n > 0 && c.settled[n-1].end() > end.Unix() {
			end = time.Unix(c.settled[n-1].end(), 0)
		}
	}
	return end
}

// SourceOf returns the file or URL that has one of the channel's programmes, with its secrets. ok is false unless the
// programme comes from XMLTV.
func (c *Channel) SourceOf(p *Programme) (source string, ok bool) {
	for c != nil && c.spool != p.text.spool {
		c = c.below
	}
	if c != nil {
		source = c.source
	}
	return source, p.text.spool != nil
}

// Place returns a number that tells the programme from the others of its source. ok is false unless it comes from XMLTV.
func Place(p *Programme) (n int64, ok bool) { return p.text.off, p.text.spool != nil }

// Size returns about how many bytes [AppendXMLTV] appends.
func Size(p *Programme) int { return int(p.text.size) + len(p.Title) + len(p.Description) }

// AppendXMLTV appends the programme's element from behind the attributes start, stop and channel to before the end tag.
// It has no line break.
func AppendXMLTV(b []byte, p *Programme) ([]byte, error) {
	if t := p.text; t.spool != nil {
		b = slices.Grow(b, int(t.size))
		n, err := t.spool.ReadAt(b[len(b):len(b)+int(t.size)], t.off)
		return b[:len(b)+n], err
	}
	e := &element{name: "programme", form: forms["programme"]}
	add := func(name, text string, attributes ...[2]string) {
		e.children = append(e.children, &element{name: name, form: forms[name], order: slices.Index(e.form.children, name),
			raw: []byte(strings.Map(spaceForBreak, text)), attributes: attributes})
	}
	add("title", p.Title)
	add("sub-title", p.Subtitle)
	add("desc", p.Description)
	for _, category := range p.Categories {
		add("category", category)
	}
	add("icon", "", [2]string{"src", plain([]byte(absolute(p.Image)))}) // one on this origin would need the viewer's token
	add("episode-num", p.Episode, [2]string{"system", "xmltv_ns"})
	var season, episode int
	if n, _ := fmt.Sscanf(p.Episode, "%d.%d", &season, &episode); n == 2 { // some apps read only this system
		add("episode-num", fmt.Sprintf("S%02dE%02d", season+1, episode+1), [2]string{"system", "onscreen"})
	}
	add("rating", p.AgeRating)
	if p.Year > 0 {
		add("date", strconv.Itoa(p.Year))
	}
	if p.Rating > 0 {
		add("star-rating", strconv.FormatFloat(p.Rating, 'f', -1, 32)+"/10")
	}
	e.finish(func(string) int { return 0 })
	b = e.appendRest(b)
	if p.Placeholder {
		b = append(b, lineup.PlaceholderComment...)
	}
	if image := p.Picture(); image != absolute(p.Image) {
		b = append(b, lineup.ImageComment(image+p.Salt)...)
	}
	return b, nil
}

// maxRun is how many bytes [Texts] reads at once, unless one programme has more.
const maxRun = 64 << 10

// Texts reads the XMLTV of programmes. Those that follow each other on the disk cost one read together.
type Texts struct {
	spool *Spool
	off   int64 // of run
	run   []byte
}

// Append is [AppendXMLTV] for the first of some programmes. The others are those that the caller needs next.
func (t *Texts) Append(b []byte, next []Programme) ([]byte, error) {
	first := next[0].text
	if first.spool == nil {
		return AppendXMLTV(b, &next[0])
	}
	if first.spool != t.spool || first.off < t.off || first.off+int64(first.size) > t.off+int64(len(t.run)) {
		if err := t.read(next); err != nil {
			return b, err
		}
	}
	return append(b, t.run[first.off-t.off:][:first.size]...), nil
}

func (t *Texts) read(next []Programme) error {
	first, size := next[0].text, 0
	for i := range next {
		text := next[i].text
		if i > 0 && (text.spool != first.spool || text.off != first.off+int64(size) || size+int(text.size) > maxRun) {
			break
		}
		size += int(text.size)
	}
	run := slices.Grow(t.run[:0], size)[:size]
	n, err := first.spool.ReadAt(run, first.off)
	t.spool, t.off, t.run = first.spool, first.off, run[:n]
	return err
}

// spaceForBreak maps control characters and all kinds of spaces to a plain space.
func spaceForBreak(r rune) rune {
	if unicode.IsSpace(r) || unicode.IsControl(r) {
		return ' '
	}
	return r
}

// Load gives the programmes that come from XMLTV their other fields, in the preferred language. After [maxLoaded] bytes
// they get only their titles.
func Load(all []Programme) (err error) {
	var b []byte
	var texts Texts
	loaded := 0
	for i := range all {
		p := &all[i]
		if p.text.spool == nil {
			continue
		}
		if b, err = texts.Append(b[:0], all[i:]); err != nil {
			return fmt.Errorf("read the EPG from store.dir: %w", err)
		}
		p.fill(b)
		loaded += len(p.Description) + len(p.Image) + len(strings.Join(p.Categories, ""))
		if loaded > maxLoaded {
			p.Description, p.Image, p.Categories = "", "", nil
		}
	}
	return nil
}

// fill sets the fields that XMLTV has.
func (p *Programme) fill(xmltv []byte) {
	p.Image = absolute(lineup.ImageIn(xmltv))
	for piece := range strings.SplitSeq(string(xmltv), "<") { // each is a tag as [element.append] writes it, and its text
		tag, text, _ := strings.Cut(piece, ">")
		set := func(field *string, text string, most int) {
			if *field == "" {
				*field = cut(unescaper.Replace(text), most)
			}
		}
		switch name, attributes, _ := strings.Cut(tag, " "); {
		case name == "title":
			set(&p.Title, text, maxTitle)
		case name == "sub-title":
			set(&p.Subtitle, text, maxTitle)
		case name == "desc":
			set(&p.Description, text, maxText)
		case name == "category":
			text = cut(unescaper.Replace(text), maxTitle)
			if len(p.Categories) < maxCategories && !slices.Contains(p.Categories, text) {
				p.Categories = append(p.Categories, text)
			}
		case name == "episode-num" && attributes == `system="xmltv_ns"`:
			set(&p.Episode, text, 64)
		}
	}
}

// cut returns at most n bytes of a text, in whole characters and in memory of their own.
func cut(text string, n int) string {
	return strings.Clone(abridge.Text(text, n))
}
