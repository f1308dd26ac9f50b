package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
)

// A user stops the encoder on air and each origin in turn. The terminal says which took over, and the channel goes
// on by the rules of HLS.
func TestThePairPlaysOnWhileAUserStopsItsParts(t *testing.T) {
	tier.Long(t)
	in, keyboard := io.Pipe()
	defer keyboard.Close()
	s := begin(t, Options{Origins: 2, Edges: 1, In: in})
	defer s.ends()
	defer s.stop()
	url := s.says(`(http://\S+/t/\S+/index\.m3u8)`)
	var rules bench.Rulebook
	newest := func() uint64 {
		t.Helper()
		m := media(t, url)
		for _, broken := range rules.Check(m) {
			t.Error(broken)
		}
		return m.MediaSequence + uint64(len(m.Segments))
	}
	// shows waits for a lineup, and for so many new segments.
	shows := func(pattern string, segments uint64) {
		t.Helper()
		want := newest() + segments
		for end := time.Now().Add(ample); ; time.Sleep(100 * time.Millisecond) {
			said := strings.TrimSpace(s.out.String())
			l := said[strings.LastIndexByte(said, '\n')+1:]
			got := newest()
			if regexp.MustCompile(pattern).MatchString(l) && got >= want {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("%s at segment %d, want %s at %d", l, got, pattern, want)
			}
		}
	}
	shows(`leads.* \| a on air, b stands by`, 0)
	fmt.Fprintln(keyboard, "origin1")
	shows(`origin1 stopped, origin2 leads`, 1)
	fmt.Fprint(keyboard, " Origin1\r\na\n")
	shows(`origin1 (follows|leads).* \| a stopped, b on air`, 1)
	fmt.Fprintln(keyboard, "origin2")
	shows(`origin1 leads, origin2 stopped \| a stopped, b on air`, 2)
	fmt.Fprintln(keyboard, "c")
	s.says(`("c" is no part of the demo)`)
}

type idle struct{}

func (idle) Run(ctx context.Context) error { <-ctx.Done(); return nil }

func TestAPartThatCannotStartSaysWhy(t *testing.T) {
	p := newPart("a", func() (runner, error) { return nil, errors.New("its port is taken") })
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- p.run(ctx, idle{}) }()
	s := &stage{encoders: []*encoder{{part: p}}}
	if err := errors.Join(p.set(ctx, true), s.toggle(ctx, "a")); err != nil || p.running.Load() {
		t.Errorf("stopping: %v, running %t", err, p.running.Load())
	}
	if err := s.toggle(ctx, "a"); fmt.Sprint(err) != "a: its port is taken" || p.running.Load() {
		t.Errorf("starting: %v, running %t", err, p.running.Load())
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
