package origin

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/sequence"
)

// A witness remembers each part that was ever listed.
type witness struct {
	parts map[string]string // its bytes and duration, by number and index
	names map[uint64]string
	top   uint64 // the highest number of which anything was seen
}

// look holds a rendition to what was seen of it: a part never changes, can be read whole as long as
// it is listed, and those of a segment are the segment.
func (w *witness) look(m *machine, name string) {
	m.Helper()
	c := m.o.channel("c")
	if c == nil || c.pub.Renditions().Named(name) == nil {
		return
	}
	s := m.snap(name)
	see := func(seg *live.Segment, parts []live.Part) {
		if was, ok := w.names[seg.Number]; ok && was != seg.Name {
			m.Errorf("number %d was %s and is %s", seg.Number, was, seg.Name)
		}
		w.names[seg.Number] = seg.Name
		w.top = max(w.top, seg.Number)
		at := int64(0)
		for i, p := range parts {
			body := bytesOf(seg, p)
			if body == nil { // it has left memory
				if a := m.get("/live/c/" + name + "/" + live.PartName(seg.Name, i)); a.status == 200 {
					body = []byte(a.body)
				}
			}
			if len(body) == 0 || p.From != at {
				m.Fatalf("part %d of %d cannot be read whole: %+v", i, seg.Number, p)
			}
			at = p.To
			key := fmt.Sprintf("%d.%d", seg.Number, i)
			is := fmt.Sprint(p.Duration, p.Independent) + string(body)
			if was, ok := w.parts[key]; ok && was != is {
				m.Fatalf("part %s changed", key)
			}
			w.parts[key] = is
		}
	}
	for _, seg := range s.Window {
		if seg.Upload == nil {
			continue
		}
		see(seg, seg.Parts)
		if n := len(seg.Parts); n > 0 {
			if seg.Parts[n-1].To != seg.Upload.Buffer.Size() || live.Total(seg.Parts) != seg.Duration {
				m.Fatalf("segment %d of %d bytes, %v, is not its parts: %+v", seg.Number, seg.Upload.Buffer.Size(), seg.Duration, seg.Parts)
			}
			if _, more := w.parts[fmt.Sprintf("%d.%d", seg.Number, n)]; more {
				m.Fatalf("segment %d lost a part", seg.Number)
			}
		}
		if sequence.Seconds(seg.Duration) > s.Target {
			m.Fatalf("segment %d lasts %v, target duration %d, parts %s\n%s", seg.Number, seg.Duration, s.Target, lasting(seg.Parts), m.log)
		}
	}
	if s.Open != nil {
		if s.Open.Number != s.Next || len(s.Parts) == 0 && len(s.Window) > 0 && s.Open.Number <= s.Window[len(s.Window)-1].Number {
			m.Fatalf("%d is open, %d is next", s.Open.Number, s.Next)
		}
		see(s.Open, s.Parts)
	}
	m.watch(name)
}

// chunkScript is an encoder's life, an operation a byte.
func chunkScript(m *machine, script []byte) {
	w := &witness{parts: map[string]string{}, names: map[uint64]string{}}
	e := m.chunker("v", "mute")
	e.init()
	var open []*flow
	units := 0
	flow := func() *flow {
		if len(open) == 0 {
			open, units = append(open, e.open()), 0
		}
		return open[len(open)-1]
	}
	chunk := func() []byte {
		p := e.unit()
		units++
		if n := len(e.sent); n > 0 {
			e.sent[n-1] = append(e.sent[n-1], p...)
		}
		return p
	}
	done := func(tell bool) {
		if len(open) > 0 {
			_ = open[0].end()
			open = open[1:]
			if tell {
				e.tell(max(1, units))
			}
		}
	}
	for _, op := range script {
		n := int(op >> 4)
		switch op & 15 {
		case 0, 1, 2, 3:
			flow().drip(chunk(), 1+n*97)
		case 4:
			done(n%4 > 0)
		case 5:
			open = append(open, e.open())
			units = 0
			if len(open) > 3 {
				done(true)
			}
		case 6:
			if len(open) > 0 {
				_ = open[0].cut()
				open = open[1:]
			}
		case 7: // half a chunk
			p := chunk()
			flow().send(p[:len(p)*n/16])
			if n%2 == 0 {
				flow().send(p[len(p)*n/16:])
			}
		case 8: // the encoder starts over
			e.n, e.names, e.sent = 1, nil, nil
			if n%2 == 0 {
				e.clock = 0
			}
			if n%3 == 0 {
				e.init()
			}
		case 9: // it sends the last one again
			if n := len(e.sent); n > 0 && len(e.sent[n-1]) > 0 {
				e.r.send("PUT", "/ingest/c/"+e.path(e.n-1), bytes.NewReader(e.sent[n-1]))
			}
		case 10:
			time.Sleep(time.Duration(n) * 150 * time.Millisecond)
		case 11:
			if n > 9 { // chunks overlap a little
				for range 3 {
					e.clock = max(0, e.clock-time.Duration(n-5)*15*time.Millisecond)
					flow().send(chunk())
				}
				break
			}
			e.clock += time.Duration(n-4) * bench.Unit
			e.clock = max(0, e.clock)
			time.Sleep(time.Duration(n) * bench.Unit)
		case 12: // the origin ends, in order or not
			if n%2 == 0 {
				m.disk.Kill(m.rng)
			}
			m.halt()
			for _, f := range open {
				_ = f.cut()
			}
			open = nil
			m.again()
			e.r = m.rig
		case 13: // a whole one, at once
			time.Sleep(time.Duration(1+n%6) * bench.Unit)
			f := e.open()
			f.send(e.src.MP4(e.clock, 1+n%6))
			e.clock += time.Duration(1+n%6) * bench.Unit
			_ = f.end()
			e.tell(1 + n%6)
		case 14:
			flow().send(box([]string{"moof", "mdat", "free", "styp"}[n%4], 8+n*n*5000))
		case 15:
			e.size = n
			e.mute = n%5 == 0
			flow().send(stretched(chunk(), 1+n%4))
			e.clock += time.Duration(n%4) * bench.Unit
		}
		synctest.Wait()
		w.look(m, "v")
		if m.Failed() {
			break
		}
	}
	for len(open) > 0 {
		done(true)
	}
	synctest.Wait()
	time.Sleep(5 * time.Second)
	w.look(m, "v")
}

// FuzzChunks: whatever an encoder does with its chunks, and whatever happens to the origin, a part
// never changes, can be read whole while it is listed, is of one number for ever, and the parts of
// a segment are its bytes.
func FuzzChunks(f *testing.F) {
	f.Add(uint64(1), []byte{0x10, 0x10, 0x10, 0x10, 0x10, 0x14, 0x20, 0x30, 0x40, 0x50, 0x60, 0x14, 0x00, 0x00, 0x6})
	f.Add(uint64(2), []byte{0x10, 0x10, 0x10, 0x10, 0x10, 0x14, 0xf0, 0xf0, 0x77, 0x06, 0x10, 0x10, 0x1c, 0x10, 0x10, 0x14, 0x2c, 0x10, 0x10})
	f.Add(uint64(3), []byte{0x10, 0x10, 0x10, 0x10, 0x10, 0x14, 0xf0, 0xf0, 0x14, 0x19, 0x10, 0x10, 0x5, 0xf0, 0xf0, 0x14, 0x14, 0x9, 0x08, 0xf0, 0xf0, 0xf0, 0xf0, 0xf0, 0x14})
	f.Add(uint64(4), []byte{0x10, 0x10, 0x10, 0x10, 0x10, 0x14, 0xf0, 0xe, 0xf0, 0x4e, 0x14, 0x4d, 0x2f, 0xf0, 0xf0, 0x14, 0x7b, 0x10, 0x10, 0xb, 0x10, 0x14, 0x3f, 0x3f, 0x14})
	f.Add(uint64(5), []byte{0x10, 0x10, 0x10, 0x10, 0x10, 0x14, 0x10, 0x10, 0x10, 0x10, 0x10, 0x14, 0x10, 0xeb, 0xeb, 0xeb, 0xeb, 0xeb, 0x14, 0x10, 0x14})
	f.Fuzz(func(t *testing.T, seed uint64, script []byte) {
		if len(script) > 60 {
			return
		}
		onDisk(t, seed, Options{Defaults: Channel{TargetDuration: time.Duration(seed%3) * 2 * time.Second}}, func(m *machine) { chunkScript(m, script) })
	})
}
