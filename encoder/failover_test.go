package encoder

import (
	"testing"
	"time"

	"weir/encoder/input"
	"weir/encoder/internal/output"
	"weir/internal/transport/web"
)

// Which input is on air, for all that may be said of three inputs and a slate.
func TestTheBestInputIsChosen(t *testing.T) {
	out, err := output.New(output.Options{Channel: "c", Ingest: []web.Handler{web.HandlerFunc(nil)}, Segment: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	c := &channel{Channel: Channel{Segment: 2 * time.Second, Stall: 2 * time.Second, Return: 30 * time.Second}, out: out}
	for _, text := range []string{"udp://127.0.0.1:1", "udp://127.0.0.1:2", "slate"} {
		in, err := input.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		c.sources = append(c.sources, &source{feed: &feed{in: in}})
	}
	closed, lead := condition{}, condition{open: true}
	fine := condition{open: true, ready: true, healthy: time.Hour}
	back := condition{open: true, ready: true, healthy: 5 * time.Second}
	quiet := condition{open: true, ready: true, healthy: time.Hour, quiet: 3 * time.Second}
	black := condition{open: true, ready: true, healthy: time.Hour, fault: true}
	now := time.Now()
	c.began = now.Add(-time.Minute) // the slate need not wait
	f := func(what string, on, want int, state ...condition) {
		t.Helper()
		if got := c.choose(on, state, now); got != want {
			t.Errorf("%s: %d, want %d", what, got, want)
		}
	}
	f("all is well", 0, 0, fine, fine, fine)
	f("the first is gone", -1, 1, closed, fine, fine)
	f("the first stands still", -1, 1, quiet, fine, fine)
	f("the first is back for a moment", 1, 1, back, fine, fine)
	f("the first is back for good", 1, 0, fine, fine, fine)
	f("only the slate is left", -1, 2, closed, lead, fine)
	f("anything is better than the slate, and soon", 2, 1, closed, back, fine)
	f("nothing is there", -1, -1, lead, lead, lead)
	f("the first is black", 0, 1, black, fine, fine)
	f("both are black: the slate is better", 0, 2, black, black, fine)
	f("all are faulty: no change helps", 1, 1, black, black, closed)
	f("a black one is better than nothing", -1, 0, black, closed, closed)
	f("the first has just returned, and the backup is black", 1, 0, back, black, fine)
	f("the first is black, and its backup is being opened", 0, 0, black, condition{open: true, fresh: true}, fine)
	f("it is still black", 1, 1, black, fine, fine)
	slide := condition{open: true, ready: true, healthy: time.Hour, fault: true, partial: true}
	f("a speaker with a still slide is better than the slate", 0, 0, slide, closed, fine)
	f("the speaker goes on after a break", 2, 0, slide, closed, fine)
	f("a live backup is better than a still frame", 0, 1, slide, fine, fine)
	f("the backup has at least its audio", 0, 1, black, slide, fine)
	f("both have the same slide", 1, 1, slide, slide, fine)

	c.began = now // a moment's patience before viewers see a slate
	f("the inputs are being opened", -1, -1, lead, lead, fine)
	f("one has stalled, and the other failed before", -1, 2, condition{open: true, live: true, quiet: time.Minute}, condition{open: true, failing: true}, fine)
	f("no input will come", -1, 2, closed, closed, fine)
}

// The log says why an input lost its place, also where it never had it.
func TestEachFailoverHasAReason(t *testing.T) {
	f := func(want string, current *run, first *source, is condition) {
		t.Helper()
		first.in.Text = "udp://127.0.0.1:1"
		c := &channel{Channel: Channel{Stall: 2 * time.Second}, current: current, sources: []*source{first, {feed: &feed{}}}}
		if got := c.whyChanged(1, []condition{is, {live: true, ready: true}}); got != "it replaces udp://127.0.0.1:1: "+want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	f("it has sent no frame for 2s (stall)", &run{}, &source{feed: &feed{}}, condition{live: true, ready: true, quiet: 3 * time.Second})
	f("its stream has ended", &run{}, &source{feed: &feed{}}, condition{})
	f("connection reset", &run{}, &source{feed: &feed{attempts: attempts{lastError: "connection reset"}}}, condition{failing: true})
	f("the encoder failed", &run{}, &source{feed: &feed{}, crash: "the encoder failed"}, condition{live: true, ready: true})
	f("it is frozen", &run{}, &source{feed: &feed{liveness: liveness{fault: frozen}}}, condition{live: true, ready: true, fault: true})
	f("it has sent no frame yet", nil, &source{feed: &feed{}}, condition{open: true})
	f("its host has no connection left", nil, &source{feed: &feed{}, refused: "its host has no connection left"}, condition{})
}

// An origin prefers another encoder to one that shows a substitute, but not to one whose programme is a slate.
func TestOriginsAreToldWhatIsWrongOnAir(t *testing.T) {
	f := func(want string, on int, inputs ...*feed) {
		t.Helper()
		c := &channel{}
		for _, x := range inputs {
			c.sources = append(c.sources, &source{feed: x})
		}
		if got := c.faultOf(on); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	camera, dark := &feed{}, &feed{liveness: liveness{fault: black}}
	played := &feed{in: input.Input{Kind: input.File}, attempts: attempts{over: true}}
	slate, test := &feed{in: input.Input{Kind: input.Slate}}, &feed{in: input.Input{Kind: input.Test}}
	f("", 0, camera, slate)
	f("black", 0, dark)
	f("", 1, dark, camera)
	f("slate", 1, camera, slate)
	f("slate", 1, dark, test)
	f("", 0, slate)
	f("", 0, test, slate)
	f("", 1, played, slate)
}
