package history

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"maps"
	"math"
	"math/bits"
	"slices"
	"unicode/utf8"

	"weir/internal/format/varint"
)

// The form of a tally, in pages and between edges. Numbers are varints, and a text or a field follows its length.
//
//	form    = version(1 byte) length(4 bytes) index checksum(4 bytes) {details checksum(4 bytes)}
//	index   = {name field(figures) length of its details with their checksum}, by name
//	details = viewers field({hour figures}) {split value figures viewers}, the CDNs first
//	figures = a bit for each measure that is not 0, and those measures
//	viewers = limit field({the difference to the mark before})
//
// So the totals of all titles, or the details of one, are read without the rest. A reader skips the measures and the
// splits that it does not know.
const (
	formVersion = 1
	leadSize    = 5
	sumSize     = 4

	maxName = 200 // bytes of a title or a value
)

var (
	errForm  = errors.New("it is damaged")
	errLater = errors.New("it is of a later release")
)

type encoder []byte

func (w *encoder) number(n uint64) { *w = binary.AppendUvarint(*w, n) }

func (w *encoder) text(s string) { *w = varint.AppendString(*w, s) }

// field writes what write does, after its length.
func (w *encoder) field(write func()) {
	from := len(*w)
	write()
	var length [binary.MaxVarintLen32]byte
	*w = slices.Insert(*w, from, binary.AppendUvarint(length[:0], uint64(len(*w)-from))...)
}

// seal adds the checksum of all from a place on.
func (w *encoder) seal(from int) {
	*w = binary.BigEndian.AppendUint32(*w, crc32.ChecksumIEEE((*w)[from:]))
}

func (w *encoder) figures(f *Figures) {
	var present uint64
	for m, n := range f {
		if n > 0 {
			present |= 1 << m
		}
	}
	w.number(present)
	for _, n := range f {
		if n > 0 {
			w.number(uint64(min(n, maxFigure)))
		}
	}
}

// viewers writes at most so many marks of a set.
func (w *encoder) viewers(v *Viewers, most int) {
	v.thin(maxSample)
	some := *v
	some.thin(most)
	w.number(uint64(some.limit))
	w.field(func() {
		last := mark(0)
		for _, m := range some.marks {
			w.number(uint64(m - last))
			last = m
		}
	})
}

func (w *encoder) details(t *Title, room detail) {
	from := len(*w)
	w.viewers(&t.Viewers, room.sample)
	w.field(func() {
		for _, hour := range slices.Sorted(maps.Keys(t.hours)) {
			w.number(uint64(hour))
			w.figures(t.hours[hour])
		}
	})
	ranks := t.largestParts(room.values)
	for _, p := range slices.SortedFunc(maps.Keys(ranks), compareParts) {
		w.number(uint64(p.By))
		w.text(p.Value)
		w.figures(&t.Parts[p].Figures)
		w.viewers(&t.Parts[p].Viewers, room.sampleOfPart(ranks[p]))
	}
	w.seal(from)
}

// write returns the form of some titles, each with its detail.
func write(t Tally, room map[string]detail) []byte {
	index, details := encoder{formVersion, 0, 0, 0, 0}, encoder(nil)
	for _, name := range slices.Sorted(maps.Keys(t)) {
		before := len(details)
		details.details(t[name], room[name])
		index.text(name)
		index.field(func() { index.figures(&t[name].Figures) })
		index.number(uint64(len(details) - before))
	}
	binary.BigEndian.PutUint32(index[1:], uint32(len(index)-leadSize+sumSize))
	index.seal(leadSize)
	return append(index, details...)
}

type decoder struct {
	varint.Reader
	marks []mark // memory for each set in turn
}

// sealed returns a reader of bytes that end with their checksum.
func sealed(b []byte) *decoder {
	r, end := &decoder{}, len(b)-sumSize
	if r.Require(end >= 0 && crc32.ChecksumIEEE(b[:end]) == binary.BigEndian.Uint32(b[end:])) {
		r.Reader = varint.NewReader(b[:end])
	}
	return r
}

func (r *decoder) err() error {
	if r.Failed() {
		return errForm
	}
	return nil
}

func (r *decoder) field() []byte { return r.Bytes(math.MaxInt32) }

func (r *decoder) name() []byte {
	b := r.Bytes(maxName)
	r.Require(utf8.Valid(b))
	return b
}

func (r *decoder) figures() (f Figures) {
	for present := r.Uint(math.MaxUint64); present != 0; present &= present - 1 {
		if m, n := bits.TrailingZeros64(present), r.Uint(maxFigure); m < len(f) {
			f[m] = int64(n)
		}
	}
	return f
}

// viewers adds a set to another, which keeps at most so many marks. It reads no more of them than that can take.
func (r *decoder) viewers(to *Viewers, most int) {
	limit, form := mark(r.Uint(math.MaxUint32))&^1, r.field()
	wanted, marks := cmp.Or(uint64(to.limit), math.MaxUint32+1), r.marks[:0]
	for last := uint64(0); len(form) > 0 && len(marks) <= most; {
		step, size := binary.Uvarint(form)
		m := last + step
		if size <= 0 || step > math.MaxUint32-last || len(marks) > 0 && m|1 == last|1 {
			r.Require(false)
			return
		}
		if m >= wanted {
			break
		}
		marks, last, form = append(marks, mark(m)), m, form[size:]
	}
	r.marks = marks
	to.join(&Viewers{marks, len(marks), limit}, most)
}

// A reading says how much of a title's details is wanted.
type reading struct {
	sample, sampleOfParts int  // marks of each set; 0: the parts are not read
	onlyCDNs              bool // of the parts
	hours                 bool
}

// everything reads all details.
func everything() reading { return reading{sample: maxSample, sampleOfParts: maxSample, hours: true} }

// addDetails adds those in a form to a title.
func (t *Title) addDetails(form []byte, want reading) error {
	r := sealed(form)
	r.viewers(&t.Viewers, want.sample)
	hours := decoder{Reader: varint.NewReader(r.field())}
	for want.hours && hours.Len() > 0 {
		hour := int(hours.Uint(hoursInDay - 1))
		t.hour(hour).Add(new(hours.figures()))
	}
	r.Require(!hours.Failed())
	for want.sampleOfParts > 0 && r.Len() > 0 {
		by, value, figures := Split(r.Uint(math.MaxUint8)), r.name(), r.figures()
		if want.onlyCDNs && by != CDN {
			break
		}
		if by == Whole || by >= splits {
			r.Uint(math.MaxUint32)
			r.field()
			continue
		}
		row := t.Part(Part{by, string(value)})
		row.Figures.Add(&figures)
		r.viewers(&row.Viewers, want.sampleOfParts)
	}
	return r.err()
}

// An entry is a title in the index of a form.
type entry struct {
	name, form []byte // that of its figures
	from, to   int    // where its details are
}

func (e *entry) figures() (Figures, error) {
	r := decoder{Reader: varint.NewReader(e.form)}
	f := r.figures()
	return f, r.err()
}

// A source returns a part of a form, or an error if that is shorter.
type source func(from, to int) ([]byte, error)

func sourceOf(form []byte) source {
	return func(from, to int) ([]byte, error) {
		if to > len(form) {
			return nil, errForm
		}
		return form[from:to], nil
	}
}

// each passes the entries of the index to visit, in the order of their names.
func (s source) each(visit func(*entry) error) error {
	lead, err := s(0, leadSize)
	if err != nil {
		return err
	}
	e := entry{to: leadSize + int(binary.BigEndian.Uint32(lead[1:]))}
	if lead[0] > formVersion {
		return errLater
	}
	if lead[0] != formVersion {
		return errForm
	}
	index, err := s(leadSize, e.to)
	if err != nil {
		return err
	}
	r := sealed(index)
	for r.Len() > 0 {
		e.name, e.form = r.name(), r.field()
		e.from, e.to = e.to, e.to+int(r.Uint(math.MaxInt32))
		if r.Failed() {
			break
		}
		if err := visit(&e); err != nil {
			return err
		}
	}
	return r.err()
}

// addDetails adds those of an entry to a title.
func (s source) addDetails(t *Title, e *entry, want reading) error {
	form, err := s(e.from, e.to)
	if err != nil {
		return err
	}
	return t.addDetails(form, want)
}

// tally reads the whole form.
func (s source) tally() (Tally, error) {
	t := Tally{}
	return t, s.each(func(e *entry) error {
		f, err := e.figures()
		if err != nil {
			return err
		}
		title := t.Title(string(e.name))
		title.Figures.Add(&f)
		return s.addDetails(title, e, everything())
	})
}

// Parse reads what [Tally.Form] has written. It takes memory in proportion to the form, which the caller bounds.
func Parse(form []byte) (Tally, error) {
	t, err := sourceOf(form).tally()
	if err != nil {
		return nil, err
	}
	return t, nil
}
