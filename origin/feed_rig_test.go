package origin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
)

// A flow is a PUT that is under way.
type flow struct {
	r    *rig
	path string
	w    *io.PipeWriter
	done chan error
}

// begin opens a PUT of a file of channel c.
func (r *rig) begin(path string, header ...string) *flow { return r.beginAs("", path, header...) }

// beginAs is begin for an encoder with a name, such as "@a".
func (r *rig) beginAs(encoder, path string, header ...string) *flow {
	pr, pw := io.Pipe()
	f := &flow{r, path, pw, make(chan error, 1)}
	go func() {
		_, err := r.send("PUT", "/ingest/c"+encoder+"/"+path, pr, header...)
		pr.CloseWithError(errors.New("answered"))
		f.done <- err
	}()
	r.Cleanup(func() { _ = pw.CloseWithError(io.ErrUnexpectedEOF) })
	synctest.Wait()
	return f
}

// send writes what comes next, and lets the origin see it.
func (f *flow) send(p []byte) {
	_, _ = f.w.Write(p)
	synctest.Wait()
}

// drip sends p in pieces of n bytes.
func (f *flow) drip(p []byte, n int) {
	for len(p) > 0 {
		k := min(n, len(p))
		_, _ = f.w.Write(p[:k])
		p = p[k:]
	}
	synctest.Wait()
}

// end ends the PUT well.
func (f *flow) end() error {
	_ = f.w.Close()
	return <-f.done
}

// cut ends it as a connection that is lost does.
func (f *flow) cut() error {
	_ = f.w.CloseWithError(io.ErrUnexpectedEOF)
	return <-f.done
}

// chunky is an encoder that pushes one rendition as FFmpeg's dash muxer does with -streaming 1:
// each segment is a PUT that stays open while it is made, by chunks of bench.Unit, and a playlist
// tells of it afterwards.
type chunker struct {
	r     *rig
	name  string // of the rendition; files are name-00001.m4s
	name2 string // or of this name instead
	map2  string // path of its init segment, if that is not name-init.mp4
	src   *bench.Source
	clock time.Duration // media time
	n     int           // the number of the next segment
	names []string
	size  int  // bytes that are written at once; 0: a chunk
	mute  bool // no playlists
	sent  [][]byte
}

func (r *rig) chunker(name, source string) *chunker {
	src, err := bench.NewSource(source)
	if err != nil {
		r.Fatal(err)
	}
	return &chunker{r: r, name: name, src: src, n: 1}
}

func (e *chunker) init() { e.r.put(e.mapPath(), string(e.src.Init())) }

func (e *chunker) mapPath() string { return cmp.Or(e.map2, e.name+"-init.mp4") }

func (e *chunker) path(n int) string { return fmt.Sprintf("%s-%05d.m4s", cmp.Or(e.name2, e.name), n) }

// open begins the next segment.
func (e *chunker) open() *flow {
	f := e.r.begin(e.path(e.n))
	e.n++
	e.sent = append(e.sent, nil)
	return f
}

// unit makes the next chunk, which takes as long as it lasts.
func (e *chunker) unit() []byte {
	time.Sleep(bench.Unit)
	p := e.src.MP4(e.clock, 1)
	e.clock += bench.Unit
	return p
}

// chunk makes the next chunk and sends it.
func (e *chunker) chunk(f *flow) {
	p := e.unit()
	if n := len(e.sent); n > 0 {
		e.sent[n-1] = append(e.sent[n-1], p...)
	}
	if e.size > 0 {
		f.drip(p, e.size)
		return
	}
	f.send(p)
}

// close ends a segment of so many chunks, and tells of it.
func (e *chunker) close(f *flow, units int) {
	if err := f.end(); err != nil {
		e.r.Errorf("PUT %s: %v", f.path, err)
	}
	e.tell(units)
}

func (e *chunker) tell(units int) {
	e.names = append(e.names, fmt.Sprintf("%s:%.6f", e.path(e.n-1), (time.Duration(units)*bench.Unit).Seconds()))
	if e.mute {
		return
	}
	from := max(0, len(e.names)-5)
	words := append([]string{"map=" + e.mapPath()}, e.names[from:]...)
	e.r.put(e.name+".m3u8", list(max(0, e.n-1-len(e.names)+from), words...))
	synctest.Wait()
}

// segment makes one of so many chunks.
func (e *chunker) segment(units int) {
	f := e.open()
	for range units {
		e.chunk(f)
	}
	e.close(f, units)
}

// snap is the newest snapshot of a rendition of channel c.
func (r *rig) snap(name string) *live.Version {
	r.Helper()
	c := r.o.channel("c")
	if c == nil || c.pub.Renditions().Named(name) == nil {
		r.Fatalf("there is no rendition %s\n%s", name, r.log.String())
	}
	return c.pub.Renditions().Named(name).View.Live.Latest()
}

// lasting writes down parts as their durations in units, "!" behind those that are not
// independent.
func lasting(parts []live.Part) string {
	var out []string
	for _, p := range parts {
		s := fmt.Sprintf("%.3g", p.Duration.Seconds())
		if !p.Independent {
			s += "!"
		}
		out = append(out, s)
	}
	return strings.Join(out, " ")
}

// bytesOf reads a part as viewers do; nil: it cannot be read.
func bytesOf(seg *live.Segment, p live.Part) []byte {
	if seg.Upload == nil || !seg.Upload.Buffer.TryRef() {
		return nil
	}
	s := web.Section(seg.Upload.Buffer, p.From, p.To-p.From)
	defer s.Close()
	got, err := web.ReadAll(context.Background(), s, 1<<24)
	if err != nil || int64(len(got)) != p.To-p.From {
		return nil
	}
	return got
}

// whole demands that the parts of a rendition's segments are their bytes, one behind the other,
// and last as long as they; and that those of the open one are there.
func (r *rig) partsHold(name string) {
	r.Helper()
	s := r.snap(name)
	for _, seg := range s.Window {
		if len(seg.Parts) == 0 {
			continue
		}
		body := r.get("/live/c/" + name + "/" + seg.Name).body
		var joined []byte
		for _, p := range seg.Parts {
			joined = append(joined, bytesOf(seg, p)...)
		}
		if !bytes.Equal(joined, []byte(body)) {
			r.Errorf("segment %d: parts have %d bytes, the segment %d", seg.Number, len(joined), len(body))
		}
		if d := live.Total(seg.Parts); d != seg.Duration {
			r.Errorf("segment %d lasts %v, its parts %v", seg.Number, seg.Duration, d)
		}
	}
	if s.Open != nil {
		if s.Open.Number != s.Next {
			r.Errorf("segment %d is open, %d is next", s.Open.Number, s.Next)
		}
		for i, p := range s.Parts {
			if len(bytesOf(s.Open, p)) == 0 {
				r.Errorf("part %d of the open segment cannot be read", i)
			}
		}
	}
}

// scaled makes the samples of a chunk last by/of as long as they did: where the durations of a
// track's samples stand, or their default.
func scaled(p []byte, by, of uint32) []byte {
	p = bytes.Clone(p)
	each := func(at int) {
		binary.BigEndian.PutUint32(p[at:], binary.BigEndian.Uint32(p[at:])*by/of)
	}
	var walk func(from, to int)
	walk = func(from, to int) {
		for at := from; at+8 <= to; {
			size := int(binary.BigEndian.Uint32(p[at:]))
			flags := int(binary.BigEndian.Uint32(p[at+8:])) & 0xffffff
			switch string(p[at+4 : at+8]) {
			case "moof", "traf":
				walk(at+8, at+size)
			case "tfhd":
				off := at + 16
				for _, f := range []struct{ flag, size int }{{1, 8}, {2, 4}} {
					if flags&f.flag != 0 {
						off += f.size
					}
				}
				if flags&8 != 0 {
					each(off)
				}
			case "trun":
				n, off, size := int(binary.BigEndian.Uint32(p[at+12:])), at+16, 0
				for _, f := range []int{1, 4} {
					if flags&f != 0 {
						off += 4
					}
				}
				for _, f := range []int{0x100, 0x200, 0x400, 0x800} {
					if flags&f != 0 {
						size += 4
					}
				}
				for i := range n {
					if flags&0x100 != 0 {
						each(off + i*size)
					}
				}
			}
			at += size
		}
	}
	walk(0, len(p))
	return p
}

func stretched(p []byte, by int) []byte { return scaled(p, uint32(by), 1) }
