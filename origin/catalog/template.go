package catalog

import (
	"slices"
	"sync"

	"weir/internal/format/m3u8/rewrite"
	"weir/internal/transport/web"
)

// A template is the M3U list without what its URLs begin with. Viewers choose their Host field, so a new one must cost
// neither a rendering nor memory.
type template struct {
	parts []*listPart

	mu      sync.Mutex                    // guards gzipped
	gzipped map[string]func() gzippedText // by base, for the first maxHosts
}

func newTemplate(v *view) *template {
	return &template{parts: v.memo.lists.partsOf(v), gzipped: map[string]func() gzippedText{}}
}

// gzippedFor returns the compressed list for a base, unless the request does not accept that or its host is one too many.
func (t *template) gzippedFor(req *web.Request, base string) (_ gzippedText, ok bool) {
	if !web.AcceptsGzip(&req.Header) {
		return gzippedText{}, false
	}
	t.mu.Lock()
	if t.gzipped[base] == nil && len(t.gzipped) < maxHosts {
		t.gzipped[base] = sync.OnceValue(func() gzippedText { return t.gzip(base) })
	}
	gzipped := t.gzipped[base]
	t.mu.Unlock()
	if gzipped == nil {
		return gzippedText{}, false
	}
	return gzipped(), true
}

func (t *template) gzip(base string) gzippedText {
	stretches := make([]*rewrite.Stretch, len(t.parts))
	for i, p := range t.parts {
		stretches[i] = p.deflate(base)
	}
	z := rewrite.Join(stretches...)
	packed := z.Append(make([]byte, 0, z.Len()), "")
	return gzippedText{packed, hashOf(packed)}
}

// fill returns the list for a base, and a hash that stands for its text.
func (t *template) fill(base string) (web.Body, string) {
	f := filled{Body: web.Bytes(nil), parts: t.parts, base: base, ends: make([]int64, len(t.parts))}
	sums, end := []byte(base), 0
	for i, p := range t.parts {
		end += len(p.text) + p.holes*(len(base)-len(hole))
		f.ends[i], sums = int64(end), append(sums, p.sum[:]...)
	}
	return f, hashOf(sums)
}

// A filled is a template with a base. It makes its bytes while they are sent.
type filled struct {
	web.Body // an empty one, which has no file and never waits
	parts    []*listPart
	ends     []int64 // of each part
	base     string
}

// Len implements [web.Body].
func (f filled) Len() int64 { return f.ends[len(f.ends)-1] }

// View implements [web.Body].
func (f filled) View(off int64) ([]byte, web.State) {
	i, _ := slices.BinarySearch(f.ends, off+1)
	if i == len(f.ends) {
		return nil, web.Complete
	}
	text := f.parts[i].fill(f.base)
	return text[int64(len(text))-(f.ends[i]-off):], web.Complete
}
