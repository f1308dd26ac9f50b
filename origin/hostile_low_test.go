package origin

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
)

// mp4 is a box of that name.
func mp4(name string, body ...[]byte) []byte {
	p := append(make([]byte, 4, 8), name...)
	for _, b := range body {
		p = append(p, b...)
	}
	binary.BigEndian.PutUint32(p, uint32(len(p)))
	return p
}

func words(n ...uint32) (p []byte) {
	for _, x := range n {
		p = binary.BigEndian.AppendUint32(p, x)
	}
	return p
}

// madeChunk is a chunk of track 1 that begins at a time, of which a trun says the rest.
func madeChunk(at uint64, trun []byte) []byte {
	tfdt := binary.BigEndian.AppendUint64(words(1<<24), at)
	moof := mp4("moof", mp4("mfhd", words(0, 1)), mp4("traf", mp4("tfhd", words(0x20000, 1)), mp4("tfdt", tfdt), mp4("trun", trun)))
	return append(moof, mp4("mdat", []byte{0})...)
}

// tinyChunk is a chunk of one sample.
func tinyChunk(at uint64, lasts uint32) []byte {
	return madeChunk(at, words(0x300, 1, lasts, 1))
}

// An encoder that sends 10,000 chunks a second, of a sample each, costs less than a second for
// them, however many there were before; and all of it is published.
func TestTenThousandTinyChunksASecond(t *testing.T) {
	tier.LongIfRaced(t)
	tier.In(t, tier.Timing)
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Options{Defaults: Channel{TargetDuration: 60 * time.Second}})
		defer r.close()
		_, clock, w, end := r.low(t)
		at, bytesBefore := inTicks(r, clock), used()
		var sent []byte
		spent := cpuTime(t)
		const lasts = 3
		for range 10_000 {
			p := tinyChunk(at, lasts)
			at += lasts
			sent = append(sent, p...)
			_, _ = w.Write(p)
		}
		tier.AtMost(t, "processor time for 10,000 chunks", cpuTime(t)-spent, time.Second)
		if n := used() - bytesBefore; n > 16<<20 {
			t.Errorf("they hold %d bytes", n)
		}
		end()
		var got []byte
		for _, seg := range r.snap("v").Log[1:] {
			got = append(got, r.get("/live/c/v/"+seg.Name).body...)
		}
		if !bytes.Equal(got, sent) {
			t.Errorf("%d bytes are published of %d", len(got), len(sent))
		}
	})
}

// inTicks is a time on the clock of the first track of rendition v.
func inTicks(r *rig, at time.Duration) uint64 {
	init := r.snap("v").Inits[0].Upload.Probe.Init
	return uint64(at) / 1000 * uint64(init.Tracks[0].Timescale) / 1_000_000
}

// A moof that claims a million samples costs no more than its bytes, is no part, and does no harm
// to what came before it.
func TestAMillionSamplesInOneRun(t *testing.T) {
	tier.In(t, tier.Timing)
	f := func(what string, trun []byte) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, Options{Defaults: Channel{TargetDuration: 2 * time.Second}})
			defer r.close()
			src, clock, w, end := r.low(t)
			_, _ = w.Write(src.MP4(clock, 1))
			_, _ = w.Write(nil)
			p, before, spent := madeChunk(inTicks(r, clock)+1<<20, trun), used(), cpuTime(t)
			_, _ = w.Write(p)
			_, _ = w.Write(nil)
			tier.AtMost(t, "processor time for "+what, cpuTime(t)-spent, 200*time.Millisecond)
			if n := used() - before; n > 8<<20 {
				t.Errorf("%s: it holds %d bytes", what, n)
			}
			end()
			for _, seg := range r.snap("v").Window {
				if seg.Duration > 2500*time.Millisecond || live.Total(seg.Parts) > 2500*time.Millisecond {
					t.Errorf("%s: a segment of %v", what, seg.Duration)
				}
			}
			if n := len(r.snap("v").Window); n < 2 {
				t.Errorf("%s: what came before it is lost: %d segments", what, n)
			}
			r.partsHold("v")
		})
	}
	f("a small box without its samples", words(0x100, 1<<20))
	f("a small box that needs none", words(0, 1<<20))
	f("a large box without its samples", append(words(0xf00, 1<<20), make([]byte, 900<<10)...))
	f("a large box with them", append(words(0x100, 225<<10), bytes.Repeat([]byte{0, 0, 16, 0}, 225<<10)...))
	f("four thousand million", words(0xf00, 1<<32-1))
}

// asks makes a request with its own method and context.
func (s *low) asks(ctx context.Context, method, path string, header ...string) *call {
	c := &call{r: s.rig, began: time.Now(), done: make(chan struct{})}
	path, query, _ := strings.Cut(path, "?")
	go func() {
		defer close(c.done)
		resp, err := s.o.Viewers().Serve(ctx, &web.Request{Method: method, Path: path, Query: query, Header: web.NewHeader(header...)})
		if err != nil {
			c.got.status, c.got.body = web.StatusOf(err), err.Error()
			return
		}
		defer resp.Close()
		c.got = answer{status: resp.Status, header: resp.Flatten()}
		if resp.Body != nil && method != "HEAD" {
			p, _ := web.ReadAll(ctx, resp.Body, 1<<20)
			c.got.body = string(p)
		}
		c.took = time.Since(c.began)
	}()
	synctest.Wait()
	return c
}

// nobodyWaits demands that no request is parked in hi, and none is remembered.
func (s *low) nobodyWaits() {
	s.Helper()
	synctest.Wait()
	r := s.o.channel("c").pub.Renditions().Named("hi")
	requests, barriers := r.View.Live.Parked()
	if n := s.metric("weir_origin_parked"); n != 0 || r.View.Live.Waiting() != 0 || requests != 0 || barriers != 0 {
		s.Errorf("%v are parked, %d wait, %d of them at %d barriers", n, r.View.Live.Waiting(), requests, barriers)
	}
}

// HEAD waits as GET does, tells the same, and leaves nobody behind when it is given up.
func TestHeadOfWhatIsHeldBack(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		n := s.nextSegment()
		s.open(5)
		s.chunk()
		list := fmt.Sprintf("%s?_HLS_msn=%d&_HLS_part=1", hiPath, n)
		for _, path := range []string{list, s.hint()} {
			ctx, leave := context.WithCancelCause(context.Background())
			c := s.asks(ctx, "HEAD", path)
			c.waits()
			leave(errors.New("gone"))
			synctest.Wait()
			s.nobodyWaits()
		}
		part := s.hint()
		heads := []*call{s.asks(context.Background(), "HEAD", list), s.asks(context.Background(), "HEAD", part)}
		for _, c := range heads {
			c.waits()
		}
		s.chunk()
		for i, path := range []string{list, part} {
			head, get := heads[i].is(200), s.get(path)
			for _, name := range []string{"ETag", "Content-Type", "Priority"} {
				s.is(path+" "+name, head.header.Get(name), get.header.Get(name))
			}
			s.is("held", head.header.Get("CMSD-Static"), "ht=400")
		}
		s.nobodyWaits()
	})
}

// Who has a version and waits for the next gets that. 304 is for who has the very answer.
func TestConditionsOnWhatIsHeldBack(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		n := s.nextSegment()
		s.open(5)
		s.chunk()
		_, now := s.playlist("")
		tag, part := now.header.Get("ETag"), s.hint()
		named := `"` + part[strings.LastIndexByte(part, '/')+1:] + `"`
		list := fmt.Sprintf("%s?_HLS_msn=%d&_HLS_part=1", hiPath, n)
		next := s.asks(context.Background(), "GET", list, "If-None-Match", tag)
		same, other := s.asks(context.Background(), "GET", part, "If-None-Match", named), s.asks(context.Background(), "GET", part, "If-None-Match", tag)
		for _, c := range []*call{next, same, other} {
			c.waits()
		}
		s.chunk()
		if a := next.is(200); a.header.Get("ETag") == tag || a.body == now.body {
			t.Errorf("the version it had: %s", a.body)
		}
		if a := same.is(304); a.body != "" {
			t.Errorf("%d bytes", len(a.body))
		}
		if a := other.is(200); a.header.Get("ETag") != named || a.body == "" {
			t.Errorf("%v", a.header)
		}
		s.asks(context.Background(), "GET", list, "If-None-Match", next.got.header.Get("ETag")).is(304)
		s.nobodyWaits()
	})
}

// An origin that ends while ten thousand wait answers them all at once, and none is left.
func TestTenThousandWhoWaitAreAnsweredAtTheEnd(t *testing.T) {
	tier.LongIfRaced(t)
	s := newStage(t)
	before := runtime.NumGoroutine()
	var lists sync.WaitGroup
	answered := s.park(manyParked/2, s.next())
	msn, part, ok := s.r.View.Live.Latest().Hint()
	if !ok {
		t.Fatal("no hint")
	}
	name := live.PartName(s.r.View.Live.Latest().NameOf(msn), part)
	statuses := make(chan int, manyParked/2)
	for range manyParked / 2 {
		lists.Go(func() {
			resp, err := s.o.Viewers().Serve(context.Background(), &web.Request{Method: "GET", Path: "/live/c/hi/" + name})
			if err != nil {
				statuses <- web.StatusOf(err)
				return
			}
			defer resp.Close()
			statuses <- resp.Status
		})
	}
	for s.r.View.Live.Waiting() < manyParked {
		runtime.Gosched()
	}
	began := time.Now()
	if err := s.o.Close(); err != nil {
		t.Error(err)
	}
	over := make(chan struct{})
	go func() { answered(); lists.Wait(); close(over) }()
	select {
	case <-over:
	case <-time.After(30 * time.Second): // they would wait for a minute
		t.Fatalf("%d still wait", s.r.View.Live.Waiting())
	}
	t.Logf("all answered after %v", time.Since(began))
	for range manyParked / 2 {
		if status := <-statuses; status != 404 && status != 410 && status != 503 {
			t.Fatalf("%d", status)
		}
	}
	if n := s.metric("weir_origin_parked"); n != 0 || standing(s.r.Rendition) != 0 {
		t.Errorf("%v are parked, at %d barriers", n, standing(s.r.Rendition))
	}
	for end := time.Now().Add(time.Minute); runtime.NumGoroutine() > before+5; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d goroutines, %d before", runtime.NumGoroutine(), before)
		}
	}
	if n := s.slab.InUse(); n != 0 {
		t.Errorf("%d bytes are held", n)
	}
}

// What an upload holds back until a chunk's moof is there is of the memory there is, too, and goes
// with it: thousands of them, each with most of a moof, would end the process otherwise.
func TestWhatIsHeldBackIsCharged(t *testing.T) {
	underClock(t, Options{Memory: 16 << 20}, func(r *rig) {
		moof := box("moof", 1<<20)
		var flows []*flow
		refused := 0
		for i := range 40 {
			f := r.begin(fmt.Sprintf("v-%d.m4s", i))
			f.send(moof[:len(moof)-1])
			select {
			case err := <-f.done:
				refused++
				f.done <- err
			default:
			}
			flows = append(flows, f)
		}
		if n := r.o.inUse(); n < 15<<20 || refused < 20 {
			t.Errorf("%d of 40 uploads of a MiB are refused, and %d bytes are in use", refused, n)
		}
		for _, f := range flows {
			_ = f.cut()
		}
		if n := r.o.inUse(); n != 0 {
			t.Errorf("%d bytes are in use in the end", n)
		}
	})
}
