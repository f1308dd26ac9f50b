package rewrite

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
)

func unzip(t testing.TB, b []byte) []byte {
	t.Helper()
	r, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatalf("%v after %d bytes", err, len(text))
	}
	return text
}

// aQuery is as random as a token's signature, and the same for the same seed.
func aQuery(n int, seed uint64) string {
	const chars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	b, dice := []byte("token="), rand.New(rand.NewPCG(uint64(n), seed))
	for len(b) < n {
		b = append(b, chars[dice.IntN(len(chars))])
	}
	return string(b[:n])
}

func liveWindow(segments, parts int) string {
	var b strings.Builder
	b.WriteString("#EXTM3U\n#EXT-X-VERSION:9\n#EXT-X-TARGETDURATION:4\n#EXT-X-MEDIA-SEQUENCE:448190\n#EXT-X-MAP:URI=\"init-3.mp4\"\n")
	for i := range segments {
		fmt.Fprintf(&b, "#EXT-X-PROGRAM-DATE-TIME:2026-12-22T21:%02d:%02d.%03dZ\n", i/15, i%15*4, i*7%1000)
		for j := range parts {
			fmt.Fprintf(&b, "#EXT-X-PART:DURATION=0.5,URI=\"%d.p%d.m4s\"\n", 448190+i, j)
		}
		fmt.Fprintf(&b, "#EXTINF:4.00000,\n%d.m4s\n", 448190+i)
	}
	return b.String()
}

// Whoever unpacks a playlist that was packed once for all gets what he would have got plain.
func TestZippedIsTheSplicedPlaylist(t *testing.T) {
	f := func(text string, lengths ...int) {
		t.Helper()
		slots := QuerySlots([]byte(text))
		for _, n := range lengths {
			z := Zip([]byte(text), slots, n)
			for seed := range uint64(2) {
				query := aQuery(n, seed)
				packed := z.Append([]byte("before"), query)[len("before"):]
				want := AppendQuery(nil, []byte(text), query)
				if got := unzip(t, packed); !bytes.Equal(got, want) {
					t.Fatalf("a query of %d bytes:\n%.300s\nwant\n%.300s", n, got, want)
				}
				if len(packed) != z.Len() {
					t.Errorf("%d bytes, and %d were announced", len(packed), z.Len())
				}
			}
		}
	}
	f("", 9)
	f("#EXTM3U\n", 9)
	f("a", 1, 2, 3, 9)
	f("a\nb\na?x\na?#y\n", 1, 2, 3, 4, 257, 258, 259, 260, 261, 262, 516, 517, 4096)
	f(liveWindow(10, 0), 100, 350, 700)
	f(liveWindow(6, 8), 350, 4096)
	f(liveWindow(2000, 0), 350)
	far := strings.Repeat("#EXT-X-DATERANGE:ID=\"x\"\n", 2000)
	f("a\n"+far+"a\n"+far+"b\n", 6, 350)
	for n := range 40 { // each length of what two URIs have in common
		f(strings.Repeat("x", n)+"\n"+strings.Repeat("x", n+3)+"y\n#é\n", 7, 255)
	}
}

func FuzzZipped(f *testing.F) {
	f.Add(liveWindow(3, 2), 50)
	f.Add("a\nb\nab?c#d\n#EXT-X-MAP:URI=\"x\"\na", 3)
	f.Fuzz(func(t *testing.T, text string, n int) {
		if n < 1 || n > 5000 || len(text) > 1<<16 {
			t.Skip()
		}
		query := aQuery(n, 0)
		packed := Zip([]byte(text), QuerySlots([]byte(text)), n).Append(nil, query)
		if got := unzip(t, packed); !bytes.Equal(got, AppendQuery(nil, []byte(text), query)) {
			t.Error("it unpacks to something else")
		}
	})
}

// What a playlist for one viewer costs, and how much of it is sent: plain, packed anew at gzip's
// levels, and made of what was packed once.
func BenchmarkPersonalPlaylist(b *testing.B) {
	for _, c := range []struct {
		name            string
		segments, parts int
	}{{"live", 10, 0}, {"low-latency", 10, 8}, {"film", 900, 0}} {
		text := []byte(liveWindow(c.segments, c.parts))
		slots, query := QuerySlots(text), aQuery(350, 0)
		spliced := func() []byte {
			return Splice(make([]byte, 0, len(text)+len(slots)*(len(query)+1)), text, slots, query)
		}
		b.Run(c.name+"/plain", func(b *testing.B) {
			b.ReportAllocs()
			n := 0
			for b.Loop() {
				n = len(spliced())
			}
			b.ReportMetric(float64(n), "B/answer")
		})
		for _, level := range []int{1, 5, 6} {
			b.Run(fmt.Sprintf("%s/gzip-%d", c.name, level), func(b *testing.B) {
				w, _ := gzip.NewWriterLevel(nil, level)
				b.ReportAllocs()
				n := 0
				for b.Loop() {
					var out bytes.Buffer
					w.Reset(&out)
					_, _ = w.Write(spliced())
					_ = w.Close()
					n = out.Len()
				}
				b.ReportMetric(float64(n), "B/answer")
			})
		}
		b.Run(c.name+"/zipped", func(b *testing.B) {
			z := Zip(text, slots, len(query))
			b.ReportAllocs()
			n := 0
			for b.Loop() {
				n = len(z.Append(make([]byte, 0, z.Len()), query))
			}
			b.ReportMetric(float64(n), "B/answer")
		})
		b.Run(c.name+"/zip", func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				Zip(text, slots, len(query))
			}
		})
	}
}
