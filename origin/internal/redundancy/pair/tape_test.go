package pair_test

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
)

// A tape knows which run of an encoder made each fragment, and judges by that the discontinuities that a viewer meets.
type tape struct {
	*world
	edge    *node
	mu      sync.Mutex
	shots   map[string]shot // by moof box
	excuses [][2]time.Time
	lenient atomic.Bool
}

type shot struct {
	run  int
	sent time.Time
}

// firstMoof returns the first moof box in p; "": there is none.
func firstMoof(p []byte) string {
	_, p, _ = bytes.Cut(p, []byte("moof"))
	p, _, _ = bytes.Cut(p, []byte("mdat"))
	return string(p)
}

// A tap passes what is read to a function, which may change it.
type tap struct {
	io.Reader
	each func([]byte)
}

func (t tap) Read(p []byte) (int, error) {
	n, err := t.Reader.Read(p)
	if n > 0 {
		t.each(p[:n])
	}
	return n, err
}

// record notes what a run pushes to next.
func (t *tape) record(run int, next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		req.Body = tap{req.Body, func(p []byte) {
			if i := bytes.Index(p, []byte("mfhd")); i >= 0 && i+8 < len(p) {
				p[i+8] = byte(run) // else all runs would have the same sound
			}
			t.mu.Lock()
			defer t.mu.Unlock()
			t.shots[firstMoof(p)] = shot{run, time.Now()}
		}}
		return next.Serve(ctx, req)
	})
}

// ends returns the first and the last fragment of a segment of channel c.
func (t *tape) ends(n *node, path string) (first, last shot) {
	_, body := n.get("/live/c/" + path)
	t.mu.Lock()
	defer t.mu.Unlock()
	first, last = t.shots[firstMoof([]byte(body))], t.shots[firstMoof([]byte(body[max(0, strings.LastIndex(body, "moof")):]))]
	return first, cmp.Or(last, first) // a segment that was sent whole has only one shot
}

// excuse allows further discontinuities before what is sent from a segment ago until d from now.
func (t *tape) excuse(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.excuses = append(t.excuses, [2]time.Time{time.Now().Add(-target), time.Now().Add(d)})
}

// overlook allows any repetition and further discontinuities, and sound that begins a timeline late.
func (t *tape) overlook() {
	t.excuse(time.Hour)
	t.lenient.Store(true)
}

func (t *tape) excused(at time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.excuses, func(p [2]time.Time) bool { return at.After(p[0]) && at.Before(p[1]) })
}

// follow fails the test unless the viewer of a rendition meets one discontinuity at each change of run and no other,
// and sees no more than a segment twice.
func (t *tape) follow(v *viewer, rendition string) {
	t.launch(&encoder{}, func(ctx context.Context) {
		var last shot
		next, marks := uint64(0), 0
		for time.Sleep(time.Second); ctx.Err() == nil; time.Sleep(time.Second) {
			v.mu.Lock()
			m, text := v.last, v.text
			v.mu.Unlock()
			if m == nil {
				continue // the viewer reports that
			}
			for i, s := range m.Segments {
				if m.MediaSequence+uint64(i) < next {
					continue
				}
				if s.Discontinuity {
					marks++
				}
				if s.Gap {
					continue
				}
				this, end := t.ends(t.edge, rendition+"/"+s.URI)
				want := 0
				if this.run != last.run {
					want = 1
				}
				if last.run > 0 && (marks < want || marks > want && !t.excused(this.sent) || marks == 0 && !this.sent.After(last.sent)) {
					t.Errorf("%d discontinuities between runs %d and %d, before %s, sent at %s:\n%s", marks, last.run, this.run, s.URI, this.sent.Format("15:04:05.000"), text)
				}
				if twice := last.sent.Sub(this.sent) + m.PartTarget; twice > target && !t.lenient.Load() {
					t.Errorf("%v are shown twice before %s:\n%s", twice, s.URI, text)
				}
				last, marks = end, 0
			}
			next = m.Next()
		}
	})
}

// beginnings adds the first fragment of each timeline that begins in a viewer's playlist of parts.
func (t *tape) beginnings(v *viewer, rendition string, all map[uint64]shot) (text string) {
	v.mu.Lock()
	m, text := v.last, v.text
	v.mu.Unlock()
	if m == nil {
		return text
	}
	timeline := m.DiscontinuitySequence
	for _, s := range m.Segments {
		if !s.Discontinuity {
			continue
		}
		timeline++
		if len(s.Parts) > 0 && all[timeline].run == 0 {
			all[timeline], _ = t.ends(v.nodes[0], rendition+"/"+s.Parts[0].URI)
		}
	}
	return text
}

// matchSound fails the test unless each timeline of [low] has the sound for its first pictures, from the same run.
// Players take the timestamps for both from the pictures.
func (t *tape) matchSound(viewers audience) {
	t.launch(&encoder{}, func(ctx context.Context) {
		pictures, sound := map[uint64]shot{}, map[uint64]shot{}
		for ; ctx.Err() == nil && !t.Failed(); time.Sleep(time.Second) {
			texts := t.beginnings(viewers[0], low.renditions[0], pictures) + t.beginnings(viewers[1], low.renditions[1], sound)
			for timeline, p := range pictures {
				s := sound[timeline]
				apart := s.sent.Sub(p.sent).Abs() > target/2
				if p.run > 0 && s.run > 0 && (p.run != s.run || apart && !t.lenient.Load()) {
					t.Errorf("timeline %d begins with pictures of run %d, sent at %s, and sound of run %d, sent %v later:\n%s",
						timeline, p.run, p.sent.Format("15:04:05.000"), s.run, s.sent.Sub(p.sent), texts)
				}
			}
		}
	})
}

// replay fails the test unless an origin's recording keeps the rules of HLS, marks each change of run, and has no
// more than a segment twice.
func (t *tape) replay(n *node, from time.Time, rendition string) {
	_, text := n.get("/live/c/@" + from.UTC().Format("20060102T150405Z") + "/" + rendition + "/index.m3u8")
	m, broken, err := new(bench.Rulebook).Read([]byte(text))
	if err != nil || len(broken) > 0 {
		t.Fatalf("the recording of %s: %v %q\n%s", n.name, err, broken, text)
	}
	var last shot
	marked := true
	for _, s := range m.Segments {
		marked = marked || s.Discontinuity
		if s.Gap {
			continue
		}
		this, end := t.ends(n, strings.TrimPrefix(s.URI, "../../"))
		if twice := last.sent.Sub(this.sent); twice > target || !marked && (this.run != last.run || twice >= 0) {
			t.Fatalf("the recording of %s goes back by %v from run %d to %d at %s, marked: %v\n%s", n.name, twice, last.run, this.run, s.URI, marked, text)
		}
		last, marked = end, false
	}
}
