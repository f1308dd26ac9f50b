package encoder

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/output"
	"weir/encoder/ladder"
	"weir/internal/format/cmaf"
	"weir/internal/transport/web"
)

// A piece is a segment as an origin gets it.
type piece struct {
	date        time.Time // by what the encoder says
	first, last time.Time // when its first and its last chunk were taken
}

// A stage is a channel that copies what a test plays to its inputs, without any FFmpeg.
type stage struct {
	*channel
	t   *testing.T
	ctx context.Context
	all sync.WaitGroup

	mu     sync.Mutex
	pieces []piece
}

func newStage(t *testing.T, inputs int) *stage {
	t.Helper()
	s := &stage{t: t}
	out, err := output.New(output.Options{Channel: "c", Ingest: []web.Handler{web.HandlerFunc(s.ingest)}, Segment: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	c := Channel{Name: "c", Segment: 2 * time.Second, Stall: 2 * time.Second, Return: 10 * time.Second}
	if c.Ladder, err = ladder.Parse([]string{"copy"}); err != nil {
		t.Fatal(err)
	}
	for range inputs {
		c.Inputs = append(c.Inputs, input.Input{Text: "publish", Kind: input.Publish}) // waits for ever, and starts nothing
	}
	s.channel = newChannel(c, &env{tools: &ffmpeg.Tools{}}, out, slog.New(slog.DiscardHandler))
	var stop context.CancelFunc
	s.ctx, stop = context.WithCancel(t.Context())
	s.all.Go(func() { out.Run(s.ctx) })
	s.all.Go(func() { s.run(s.ctx) })
	t.Cleanup(func() { stop(); s.all.Wait() })
	return s
}

func (s *stage) ingest(_ context.Context, req *web.Request) (*web.Response, error) {
	if req.Method == "GET" { // the channel has no edge yet
		return web.NewResponse(404, nil), nil
	}
	all, err := io.ReadAll(req.Body)
	if err != nil {
		return nil, err
	}
	if date, err := time.Parse(time.RFC3339Nano, req.Header.Get(web.MediaDate)); err == nil {
		taken := strings.Fields(string(all))
		p := piece{date: date}
		p.first, _ = time.Parse(time.RFC3339Nano, taken[0])
		p.last, _ = time.Parse(time.RFC3339Nano, taken[len(taken)-1])
		s.mu.Lock()
		s.pieces = append(s.pieces, p)
		s.mu.Unlock()
	}
	return web.NewResponse(200, nil), nil
}

// play has an input bring video for so long, with a key frame each second or, without keys, only at first. Its clock
// goes faster than that of this machine by so many thousandths.
func (s *stage) play(index int, codec string, length time.Duration, keys bool, fast int) {
	const chunk = 200 * time.Millisecond
	h := &fragment.Header{Tracks: []cmaf.Single{{Track: cmaf.Track{Kind: cmaf.Video, Codec: codec, Width: 320, Height: 180}, Init: []byte(codec)}}}
	f := s.sources[index].feed
	begin := fragment.Zero
	f.mu.Lock()
	if f.fanout.isLive() { // it only paused
		begin = f.fanout.position() + time.Since(f.liveness.last)
	}
	f.mu.Unlock()
	for n, end := 0, time.Now().Add(length); time.Now().Before(end) && s.ctx.Err() == nil; n++ {
		taken := time.Now()
		time.Sleep(chunk - chunk*time.Duration(fast)/1000)
		f.add(h, fragment.Chunk{Start: begin + time.Duration(n)*chunk, Duration: chunk, Samples: 5, Key: n == 0 || keys && n%5 == 0, Bytes: []byte(taken.Format(time.RFC3339Nano) + " ")})
	}
}

// has reports what is on air, and fails the test where that is something else.
func (s *stage) has(what string, index, switches int) {
	s.t.Helper()
	if x := s.status(); x.Input != index || x.Switches > switches {
		s.t.Fatalf("%s: input %d after %d switches, want %d after %d at most: %s", what, x.Input, x.Switches, index, switches, x.Error)
	}
}

// A camera's clock is never exact. However often and however late a channel changes its input, the next one goes on
// where viewers are, and is dated by when its frames were captured.
func TestDatesDoNotDriftOverFiftyChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 2)
		const fast = 20 // thousandths: 3 s until the next change
		s.all.Go(func() { s.play(1, "avc1.b", 3*time.Hour, true, fast) })
		for n := range 25 {
			s.play(0, "avc1.a", 150*time.Second, true, fast)
			s.has(fmt.Sprint("a plays, ", n), 0, 2*n+1)
			s.sources[0].reset()
			time.Sleep(150 * time.Second)
			s.has(fmt.Sprint("a is gone, ", n), 1, 2*n+1)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		changes := 0
		for i := 1; i < len(s.pieces); i++ {
			was, is := s.pieces[i-1], s.pieces[i]
			hole := is.first.Sub(was.last) // 200 ms where it goes on
			if hole > 1500*time.Millisecond {
				t.Errorf("%v: viewers miss %v", is.first, hole)
			}
			if hole.Abs() < 205*time.Millisecond && hole > 0 {
				continue
			}
			changes++
			if off := is.date.Sub(is.first); off.Abs() > 500*time.Millisecond {
				t.Errorf("%v: the date is off by %v", is.first, off)
			}
		}
		if changes < 40 {
			t.Errorf("%d changes were seen", changes)
		}
	})
}

// An input that cannot be published does not keep the others off the air.
func TestAnInputWhoseEncoderFailsIsPassedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 2)
		s.all.Go(func() { s.play(0, "mp2v", time.Minute, true, 0) })
		s.all.Go(func() { s.play(1, "avc1.b", time.Minute, true, 0) })
		for range 10 {
			time.Sleep(5 * time.Second)
			s.has("only the second can be published", 1, 0)
		}
		if n := s.status().Restarts; n > 8 {
			t.Errorf("the first was tried %d times in 50 s", n)
		}
	})
}

// An input that comes and goes does not have the channel change with it.
func TestAnInputThatComesAndGoesIsNotUsed(t *testing.T) {
	for _, pause := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newStage(t, 2)
			s.all.Go(func() { s.play(1, "avc1.b", 5*time.Minute, true, 0) })
			time.Sleep(5 * time.Second)
			for range 50 {
				s.play(0, "avc1.a", 200*time.Millisecond, true, 0)
				if !pause { // it is closed, and opened anew
					s.sources[0].reset()
				}
				time.Sleep(2500 * time.Millisecond)
			}
			s.has("the second goes on", 1, 0)
			if well := s.sources[0].condition(time.Now()).healthy; well > 3*time.Second {
				t.Errorf("the first is said to have been well for %v", well)
			}
		})
	}
}

// A camera may send a key frame once, and then none for an hour: it stays on air.
func TestAnInputWithoutFurtherKeyFramesStaysOnAir(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1)
		s.all.Go(func() { s.play(0, "avc1.a", 10*time.Minute, false, 0) })
		for range 9 {
			time.Sleep(time.Minute)
			s.has("it has no more key frames", 0, 0)
		}
	})
}

// The backup is dead, so the input after it is read ahead. Without standby none is, until the one on air turns black.
func TestInputsAreOpenedUntilOneCouldTakeOver(t *testing.T) {
	f := func(cold bool, want string, state ...condition) {
		t.Helper()
		c := &channel{Channel: Channel{Stall: time.Second, Cold: cold}}
		for range state {
			c.sources = append(c.sources, &source{feed: &feed{}})
		}
		ended, end := context.WithCancel(t.Context())
		end() // no FFmpeg is started
		var readers sync.WaitGroup
		c.open(ended, time.Now(), 0, state, &readers)
		readers.Wait()
		got := ""
		for i, s := range c.sources {
			if s.cancel != nil {
				got += fmt.Sprint(i)
			}
		}
		if got != want {
			t.Errorf("inputs %s are open, want %s", got, want)
		}
	}
	fine, black, dead, untried := condition{ready: true}, condition{ready: true, fault: true}, condition{}, condition{fresh: true}
	f(false, "01", fine, untried, untried)
	f(false, "01", fine, fine, untried)
	f(false, "012", fine, dead, untried, untried)
	f(false, "012", fine, black, untried)
	f(true, "0", fine, untried)
	f(true, "01", black, untried, untried)
}
