package origin

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
)

// FuzzStreams: whatever sources of one stream do, what is published is in the order of the media's
// own times, nothing twice and of nothing half, and all memory comes back.
func FuzzStreams(f *testing.F) {
	f.Add([]byte{0, 2, 2, 2, 2, 2, 2, 2, 2, 2})
	f.Add([]byte{0, 1, 4, 4, 4, 4, 4, 4, 4, 6, 3, 3, 3, 3})
	f.Add([]byte{0, 2, 2, 2, 2, 2, 2, 5, 6, 0, 8, 2, 2, 9, 2, 2, 2})
	f.Add([]byte{0, 2, 2, 2, 2, 2, 2, 10, 2, 2, 11, 0, 2, 2, 7, 1, 3, 3, 3})
	f.Add([]byte{12, 12, 13, 12, 12, 12, 0, 4, 4, 4, 6, 12})
	f.Fuzz(func(t *testing.T, ops []byte) {
		ops = ops[:min(len(ops), 120)]
		underClock(t, Options{Defaults: Channel{Window: 30 * time.Second, Retention: 5 * time.Second}}, func(r *rig) {
			e := r.caster("Streams(v.cmfv)", "hi")
			flows := [2]*flow{}
			end := func(i int, how func(*flow) error) {
				if flows[i] != nil {
					_ = how(flows[i])
					flows[i] = nil
					synctest.Wait()
				}
			}
			send := func(i int, p []byte) {
				if flows[i] != nil {
					flows[i].send(p)
				}
			}
			for _, op := range ops {
				switch op % 14 {
				case 0, 1: // a source begins
					if i := op % 14; flows[i] == nil {
						flows[i] = e.open()
					}
				case 2, 3: // one goes on
					time.Sleep(bench.Unit)
					send(int(op%14-2), e.chunk())
				case 4: // both do
					time.Sleep(bench.Unit)
					p := e.chunk()
					send(0, p)
					send(1, p)
				case 5: // half a chunk
					p := e.chunk()
					send(0, p[:len(p)/2])
					end(0, (*flow).cut)
				case 6, 7:
					end(int(op%14-6), (*flow).cut)
				case 8: // again
					if e.clock >= 2*bench.Unit {
						send(0, e.src.MP4(e.clock-2*bench.Unit, 2))
					}
				case 9: // a moov in the middle
					send(0, e.src.Init())
				case 10:
					send(0, branded([]string{"lmsg", "slat"}[op/14%2], e.chunk()))
				case 11:
					end(int(op/14%2), (*flow).end)
				case 12: // a request by itself
					_, _ = r.send("PUT", "/ingest/c/"+e.path, bytes.NewReader(e.src.MP4(e.clock, 3)))
					e.clock += 3 * bench.Unit
					time.Sleep(3 * bench.Unit)
				case 13:
					_, _ = r.send("PUT", "/ingest/c/"+e.path, bytes.NewReader(e.src.Init()))
				}
				r.inOrder("v")
			}
			end(0, (*flow).cut)
			end(1, (*flow).end)
			time.Sleep(3 * time.Second)
			r.inOrder("v")
		})
	})
}

// inOrder demands that each segment of a rendition begins where or after the one before it ended,
// on its timeline, and that what is listed is whole.
func (r *rig) inOrder(name string) {
	r.Helper()
	c := r.o.channel("c")
	if c == nil || c.pub.Renditions().Named(name) == nil {
		return
	}
	s := r.snap(name)
	for i, seg := range s.Window {
		if i == 0 || seg.Upload == nil || s.Window[i-1].Upload == nil || seg.Timeline != s.Window[i-1].Timeline {
			continue
		}
		if last := s.Window[i-1]; seg.Start < last.Start+last.Duration-time.Millisecond {
			r.Fatalf("segment %d begins at %v, the one before it ends at %v\n%s", seg.Number, seg.Start, last.Start+last.Duration, r.log.String())
		}
	}
	r.partsHold(name)
	if len(s.Window) > 0 {
		r.media(name)
	}
}
