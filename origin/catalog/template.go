package catalog

import (
	"bytes"
	"crypto/sha256"
	"sort"

	"weir/internal/transport/web"
)

// A template is the M3U list without what its URLs begin with. Viewers choose their Host field, so a new one must cost
// neither a rendering nor memory.
type template struct {
	pieces [][]byte // the base goes between them
	starts []int    // of each piece, if the base is empty
	sum    [sha256.Size]byte
}

func newTemplate(v *view) *template {
	const hole = "\x00" // oneLine leaves none in a text
	text := v.m3u(hole)
	t := &template{pieces: bytes.Split(text, []byte(hole)), starts: []int{0}, sum: sha256.Sum256(text)}
	for i, piece := range t.pieces {
		t.starts = append(t.starts, t.starts[i]+len(piece))
	}
	return t
}

// fill returns the list for a base, and a hash that stands for its text.
func (t *template) fill(base string) (web.Body, string) {
	return filled{web.Bytes(nil), t, base}, hashOf(append([]byte(base), t.sum[:]...))
}

// A filled is a template with a base. It makes its bytes while they are sent.
type filled struct {
	web.Body // an empty one, which has no file and never waits
	*template
	base string
}

// chunk is about how many bytes a filled makes at a time.
const chunk = 32 << 10

func (f filled) start(piece int) int64 { return int64(f.starts[piece] + piece*len(f.base)) }

// Len implements [web.Body].
func (f filled) Len() int64 { return f.start(len(f.pieces)) - int64(len(f.base)) }

// View implements [web.Body].
func (f filled) View(off int64) ([]byte, web.State) {
	if off >= f.Len() {
		return nil, web.Complete
	}
	i := sort.Search(len(f.pieces), func(i int) bool { return f.start(i+1) > off })
	skip := int(off - f.start(i))
	text := make([]byte, 0, chunk)
	for ; i < len(f.pieces) && len(text) <= skip+chunk/2; i++ {
		text = append(text, f.pieces[i]...)
		if i < len(f.pieces)-1 {
			text = append(text, f.base...)
		}
	}
	return text[skip:], web.Complete
}
