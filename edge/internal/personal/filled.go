package personal

import (
	"slices"
	"sort"

	"weir/internal/format/m3u8/rewrite"
	"weir/internal/transport/web"
)

// A template is a text without what belongs in its holes.
type template struct {
	text  []byte
	holes []rewrite.QuerySlot
}

// read copies the text with fill in its holes to p, from an offset on, and returns how many bytes that were.
func (t *template) read(p []byte, off int, fill string) (n int) {
	// i is the first hole that ends after the offset.
	i := sort.Search(len(t.holes), func(i int) bool { return t.holes[i].At+(i+1)*len(fill) > off })
	at := off - i*len(fill)
	for ; i < len(t.holes) && n < len(p); i++ {
		hole := t.holes[i].At
		n += copy(p[n:], t.text[min(at, hole):hole])
		n += copy(p[n:], fill[max(0, at-hole):])
		at = hole
	}
	return n + copy(p[n:], t.text[at:])
}

// A filled is one viewer's copy of templates in a row. It makes its bytes while they are sent.
type filled struct {
	web.Body // an empty one, which has no file and never waits
	fill     string
	parts    []*template
	ends     []int64
}

func newFilled(fill string, parts ...*template) filled {
	f := filled{Body: web.Bytes(nil), fill: fill, parts: parts}
	for _, t := range parts {
		f.ends = append(f.ends, f.Len()+int64(len(t.text)+len(t.holes)*len(fill)))
	}
	return f
}

// Len implements [web.Body].
func (f filled) Len() int64 {
	if len(f.ends) == 0 {
		return 0
	}
	return f.ends[len(f.ends)-1]
}

// View implements [web.Body]. A view spans several templates, since each view costs a write.
func (f filled) View(off int64) ([]byte, web.State) {
	p := make([]byte, min(max(0, f.Len()-off), maxCopied))
	i, _ := slices.BinarySearch(f.ends, off+1)
	if i > 0 {
		off -= f.ends[i-1]
	}
	for n := 0; n < len(p); i++ {
		n += f.parts[i].read(p[n:], int(off), f.fill)
		off = 0
	}
	return p, web.Complete
}
