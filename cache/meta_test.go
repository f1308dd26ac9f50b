package cache

import (
	"reflect"
	"testing"
	"time"

	"weir/cache/internal/header"
	"weir/internal/transport/web"
)

// What is read back from the disk is what was written, and nothing else is taken
// for it.
func TestMetaIsReadBack(t *testing.T) {
	var w header.Table
	born := time.Date(2026, 11, 26, 5, 4, 3, 2, time.UTC)
	f := func(h head, vary []string, variant string, header ...string) {
		t.Helper()
		all := web.NewHeader(header...)
		h.header = w.Header(&all)
		p := appendMeta(nil, &h, recorded, vary, variant, 7)
		m, ok := parseMeta(p)
		if !ok {
			t.Fatalf("%q is not read back", p)
		}
		m.head.header = w.Header(&m.fields)
		h.hasAge = true
		m.born, h.born = m.born.UTC(), h.born.UTC()
		if !reflect.DeepEqual(*m.head, h) || m.group != recorded || !reflect.DeepEqual(m.vary, vary) || m.variant != variant {
			t.Errorf("%+v, want %+v", m, h)
		}
		for i := range p {
			if _, ok := parseMeta(p[:i]); ok {
				t.Errorf("%d bytes of %d are taken for all", i, len(p))
			}
		}
		if _, ok := parseMeta(append(p, 0)); ok {
			t.Error("one byte more is taken for all")
		}
	}
	f(head{status: 200, born: born, lifetime: time.Hour, whileRevalidate: time.Second, ifError: time.Minute}, nil, "",
		"Content-Type", "video/mp4", "ETag", `"x"`, "X-Empty", "", "Date", "today", "Cache-Control", "a", "cache-control", "b")
	f(head{status: 404, born: born, mustRevalidate: true, noCache: true}, []string{"accept-encoding", "x"}, "g\x00=1,\x00")
}

// The disk may hold anything.
func FuzzParseMeta(f *testing.F) {
	var w header.Table
	all := web.NewHeader("Content-Type", "video/mp4", "ETag", `"x"`)
	h := head{status: 200, lifetime: time.Hour}
	h.header = w.Header(&all)
	f.Add(appendMeta(nil, &h, live, []string{"accept-encoding"}, "g\x00", 7))
	f.Add([]byte{metaForm})
	f.Fuzz(func(t *testing.T, p []byte) {
		m, ok := parseMeta(p)
		if !ok {
			return
		}
		if m.status < 100 || m.lifetime < 0 || len(m.vary) > header.MaxVary || m.fields.Bytes() > 4*len(p)+4 {
			t.Errorf("%+v", m)
		}
		m.answers(&noHeader)
	})
}
