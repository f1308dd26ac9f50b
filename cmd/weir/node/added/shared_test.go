package added

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/internal/synctest"
	"weir/internal/web"
)

// A site is one origin's channels, with a clock of its own.
type site struct {
	*Channels
	t    *testing.T
	now  *time.Time // of both origins
	skew time.Duration
	seen string // the other's digest at the last pull
}

// sites returns two origins, of which the second has its clock ahead by skew.
func sites(t *testing.T, files bool, skew time.Duration) (a, b *site) {
	now := new(time.Now().Add(-time.Hour)) // before any file was written
	a, b = &site{t: t, now: now}, &site{t: t, now: now, skew: skew}
	for _, s := range []*site{a, b} {
		if s.Channels = new(Channels); files {
			s.file = filepath.Join(t.TempDir(), "channels.json")
		}
		s.restart()
	}
	return a, b
}

func (s *site) restart() {
	s.t.Helper()
	c, err := ReadShared(s.file, slog.New(slog.DiscardHandler))
	s.must(err)
	c.pair.now = func() time.Time { return s.now.Add(s.skew) }
	s.Channels, s.seen = c, ""
}

func (s *site) must(err error) {
	s.t.Helper()
	if *s.now = s.now.Add(time.Second); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) add(name, input string) {
	s.t.Helper()
	s.must(s.Define(name, json.RawMessage(`{ "input": "`+input+`" }`)))
}

// pull does what an origin does when it learns the other's digest.
func (s *site) pull(other *site) (pulled bool) {
	s.t.Helper()
	digest := other.Digest()
	if pulled = digest != s.seen; pulled {
		s.must(s.Pull(context.Background(), other))
		s.seen = digest
	}
	return pulled
}

// String lists the channels, as in "news=srt1 sport=(stopped)".
func (s *site) String() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(s.all())) {
		var d struct{ Input string }
		_ = json.Unmarshal(s.Definition(name), &d)
		if s.IsStopped(name) {
			d.Input += "(stopped)"
		}
		all = append(all, name+"="+d.Input)
	}
	return strings.Join(all, " ")
}

// agree has the origins pull until neither sees a change.
func agree(t *testing.T, a, b *site, want string) {
	t.Helper()
	for round := 0; ; round++ {
		if one, other := a.pull(b), b.pull(a); !one && !other {
			break
		}
		if round == 3 {
			t.Fatal("the digests keep changing")
		}
	}
	if a.String() != want || b.String() != want || a.Digest() != b.Digest() {
		t.Fatalf("one origin has %q, the other %q; want %q and the same digest", a, b, want)
	}
}

// In any order of commands, meetings and restarts, both origins end up with what one origin alone would have.
func TestTheLastChangeWinsWhateverTheClocksSay(t *testing.T) {
	for seed := range uint64(60) {
		r, files := rand.New(rand.NewPCG(seed, 0)), seed < 3
		a, b := sites(t, files, []time.Duration{7 * time.Minute, -7 * time.Minute, 0}[seed%3])
		alone := &site{Channels: &Channels{}, t: t, now: a.now}
		for step := range 40 {
			at, other := a, b
			if r.IntN(2) == 0 {
				at, other = b, a
			}
			name, what := []string{"news", "sport"}[r.IntN(2)], r.IntN(8)
			for _, s := range []*site{at, alone} {
				switch what {
				case 0, 1:
					s.add(name, "srt://h?a&"+strconv.Itoa(step))
				case 2:
					s.must(s.Remove(name))
				case 3, 4:
					s.must(s.SetOnAir(name, what == 3))
				}
			}
			switch {
			case what == 5:
				at.pull(other)
			case what == 6 && files:
				at.restart()
			case what == 7:
				agree(t, at, other, alone.String())
			}
		}
		agree(t, a, b, alone.String())
	}
}

func TestAChangeWinsOverTheOneItReplacesAfterAClockWasSetBack(t *testing.T) {
	a, b := sites(t, false, time.Hour)
	b.add("news", "one")
	agree(t, a, b, "news=one")
	b.skew = 0
	a.add("news", "two")
	a.must(a.SetOnAir("news", false))
	agree(t, a, b, "news=two(stopped)")
	select {
	case <-b.Changed():
	default:
		t.Error("the other origin's encoder is not told")
	}
}

// The file of a lone origin opens as it is, and stays one that a lone origin can read.
func TestFilesFromBeforeThePairAndEditedOnesCount(t *testing.T) {
	a, b := sites(t, true, 0)
	edit := func(s *site, text string) {
		t.Helper()
		s.must(os.WriteFile(s.file, []byte(text), 0o600))
		s.must(os.Chtimes(s.file, *s.now, *s.now))
		s.restart()
	}
	edit(a, "{\n  \"news\": {\n    \"input\": \"one\"\n  },\n  \"film\": {\"on_air\": false}\n}\n")
	edit(b, `{"news": {"input": "two"}, "sport": {"on_air": false, "input": "three"}}`)
	agree(t, a, b, "film=(stopped) news=two sport=three(stopped)")
	if lone, err := Read(a.file); err != nil || (&site{Channels: lone}).String() != a.String() {
		t.Errorf("a lone origin reads other channels: %v", err)
	}

	digest := a.Digest()
	if a.restart(); a.Digest() != digest {
		t.Error("a restart is a change")
	}
	edit(a, `{"news": {"input": "four"}, "odd": 5}`)
	agree(t, a, b, "news=four odd=")

	b.must(os.Remove(b.file)) // lost, which is no removal
	b.restart()
	agree(t, a, b, "news=four odd=")

	b.must(os.WriteFile(b.file+historySuffix, []byte("{broken"), 0o600))
	b.restart()
	agree(t, a, b, "news=four odd=")
}

func TestAnOriginThatCannotWriteRunsTheOthersChannelsAndWarns(t *testing.T) {
	a, b := sites(t, true, 0)
	dir := filepath.Dir(b.file)
	b.must(os.Remove(dir))
	a.add("news", "one")
	agree(t, a, b, "news=one")
	if w := b.Warnings(); len(w) != 1 || !strings.Contains(w[0], "encoder.channels_file") {
		t.Errorf("warnings: %q", w)
	}
	b.must(os.Mkdir(dir, 0o700))
	a.add("sport", "two")
	agree(t, a, b, "news=one sport=two")
	w := b.Warnings()
	if b.restart(); len(w) > 0 || b.String() != "news=one sport=two" {
		t.Errorf("warnings %q; after a restart %q", w, b)
	}
}

func TestAFailedWriteIsRepeatedWithoutAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := sites(t, true, 0)
		go b.Run(t.Context())
		dir := filepath.Dir(b.file)
		b.must(os.Remove(dir))
		a.add("news", "one")
		agree(t, a, b, "news=one")
		time.Sleep(saveEvery + time.Second)
		b.must(os.Mkdir(dir, 0o700))
		time.Sleep(saveEvery)
		w := b.Warnings()
		if b.restart(); len(w) > 0 || b.String() != "news=one" {
			t.Errorf("warnings %q; after a restart %q", w, b)
		}
	})
}

func TestOnlyTheLatestRemovalsAreRemembered(t *testing.T) {
	a, b := sites(t, false, 0)
	a.add("kept", "one")
	a.add("gone", "two")
	agree(t, a, b, "gone=two kept=one")
	h := maps.Clone(a.pair.history)
	for i := range maxRemovals + 100 {
		h.set("event"+strconv.Itoa(i), nil, *a.now)
	}
	a.pair.set(h)
	a.must(nil)
	a.must(a.Remove("gone"))
	agree(t, a, b, "kept=one")
	if n := len(b.pair.history); n != maxRemovals+1 {
		t.Errorf("%d changes are kept", n)
	}
}

func TestABadResponseChangesNothing(t *testing.T) {
	a, _ := sites(t, false, 0)
	a.add("news", "one")
	digest := a.Digest()
	for _, resp := range []*web.Response{web.Text(503, "{}"), web.NewResponse(200, nil), web.Text(200, `{"changes": {"news": {"time": 9e99}}}`), web.Text(200, `{"changes": {"news"`)} {
		err := a.Pull(t.Context(), web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return resp, nil }))
		if err == nil || a.Digest() != digest || a.Pulled() {
			t.Errorf("status %d: error %v, channels %q", resp.Status, err, a)
		}
	}
}
