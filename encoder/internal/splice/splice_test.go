package splice

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	. "weir/internal/format/scte35/scte35test"
	"weir/playlist"
)

const second = time.Second

// pts returns the timestamp of a media time in seconds. Timestamps wrap at 5 s.
func pts(at float64) int64 { return (int64(at*90000) - 5*90000) & (1<<33 - 1) }

// A sent is a message, and the second at which it arrives.
type sent struct {
	at      float64
	section []byte
}

// An input has a key frame each second.
type input struct {
	Schedule
	messages []sent
	news     int
	splices  string // the key frames at which an encoder would start anew
}

// reach reads up to a key frame.
func (in *input) reach(t *testing.T, key int) {
	for len(in.messages) > 0 && in.messages[0].at < float64(key) {
		m := in.messages[0]
		in.messages = in.messages[1:]
		news, err := in.Add(m.section, pts(m.at), time.Duration(m.at*float64(second)))
		if err != nil {
			t.Error(err)
		}
		if news != "" {
			in.news++
		}
	}
	if in.Splices(time.Duration(key) * second) {
		in.splices += fmt.Sprint(" ", key)
	}
}

// marked plays the inputs for 40 s, and returns the marks of the one that is on air, as an origin reads them. A message
// is shown by *.
func marked(t *testing.T, onAir func(key int) *Schedule, inputs ...*input) string {
	var m Marker
	var list []string
	began := time.Duration(-1)
	for key := range 40 {
		for _, in := range inputs {
			in.reach(t, key)
		}
		at := time.Duration(key) * second
		x := m.Mark(Boundary{Schedule: onAir(key), At: at, Date: time.Unix(1e9, 0).Add(at)})
		m = x.After
		cues := playlist.ReadCues(x.Tags)
		if began >= 0 && (len(cues) == 0 || cues[0].Kind != playlist.CueIn && (cues[0].Kind != playlist.CueCont || cues[0].Elapsed != at-began)) {
			t.Errorf("at %v in the break from %v: %q", at, began, x.Tags)
		}
		for _, c := range cues {
			text := fmt.Sprint(key, map[playlist.CueKind]string{playlist.CueOut: "out", playlist.CueIn: "in", playlist.CueOther: "signal"}[c.Kind])
			switch c.Kind {
			case playlist.CueCont:
				continue
			case playlist.CueOut:
				began = at - c.Late
			case playlist.CueIn:
				began = -1
			}
			if c.Kind != playlist.CueOther && !x.Splice {
				t.Errorf("no segment starts for %q", x.Tags)
			}
			if c.Splice != "" {
				text += "*"
			}
			if c.Duration > 0 {
				text += fmt.Sprintf("(%v)", c.Duration)
			}
			if c.Late > 0 {
				text += fmt.Sprint("-", c.Late)
			}
			list = append(list, text)
		}
	}
	return strings.Join(list, " ")
}

// However a broadcaster announces a break, it is marked once, at its time, and it ends.
func TestMessagesBecomeBreaks(t *testing.T) {
	f := func(name, want, splices string, news int, messages ...sent) {
		t.Run(name, func(t *testing.T) {
			in := &input{messages: messages}
			got := marked(t, func(int) *Schedule { return &in.Schedule }, in)
			if got != want || strings.TrimSpace(in.splices) != splices || in.news != news {
				t.Errorf("%q, splices at%s, %d lines of the log; want %q, %s, %d", got, in.splices, in.news, want, splices, news)
			}
		})
	}
	out, in := Insert(1, true, pts(8), 4*second, true), Insert(1, false, pts(11), 0, false)
	f("auto-return, announced before the wrap", "8out*(4s) 12in", "8 12", 1, sent{2, out})
	f("repeats, also after the start and the end", "8out*(4s) 11in*", "8 11", 2, sent{2, out}, sent{6, out}, sent{8.5, in}, sent{9, out}, sent{10, in}, sent{11.5, out}, sent{12, in})
	f("pts_adjustment over the wrap", "8out*(4s) 12in", "8 12", 1, sent{2, Adjusted(Insert(1, true, pts(1), 4*second, true), 7*90000)})
	f("an update", "9out*(4s) 13in", "9 13", 2, sent{2, out}, sent{3, Insert(1, true, pts(9), 4*second, true)})
	f("a cancel", "", "", 2, sent{2, out}, sent{3, Cancel(1)}, sent{4, Cancel(1)})
	f("announced again after a cancel", "8out*(4s) 12in", "8 12", 3, sent{2, out}, sent{3, Cancel(1)}, sent{4, out})
	f("a cancel of another event, and a late one", "8out*(4s) 12in", "8 12", 1, sent{2, out}, sent{3, Cancel(2)}, sent{9, Cancel(1)})
	f("no key frame at the splices", "9out*(4s)-600ms 13in-600ms", "", 1, sent{2, Insert(1, true, pts(8.4), 4*second, true)})
	f("key frames that are rounded", "8out*(4.04s) 12in", "8 12", 1, sent{2, Insert(1, true, pts(7.97), 4040*time.Millisecond, true)})
	f("a late message", "10out*(4s)-2s 12in", "12", 1, sent{9.5, out})
	f("a break that is over", "", "", 0, sent{13, out})
	long := Insert(1, true, pts(8), 4*second, false)
	f("an overrun", "8out*(4s) 15in*", "8 15", 2, sent{2, long}, sent{14, Insert(1, false, pts(15), 0, false)})
	f("a lost end", "8out*(4s) 22in-10s", "8", 1, sent{2, long})
	now, back := Insert(0, true, Now, 0, false), Insert(0, false, Now, 0, false)
	f("immediate, with one ID", "3out* 9in* 10out* 11in*", "3 9 10 11", 4, sent{2.3, now}, sent{2.4, now}, sent{7, now}, sent{8.2, back}, sent{8.3, back}, sent{9.5, now}, sent{10.5, back})
	f("immediate, with auto-return", "3out*(2s) 5in 9out*(2s) 11in", "3 5 9 11", 2, sent{2.3, Insert(0, true, Now, 2*second, true)}, sent{8.3, Insert(0, true, Now, 2*second, true)})
	f("an end without a break", "", "", 1, sent{2, in})
	f("one after the other", "8out*(4s) 12in 12out*(2s) 14in", "8 12 14", 2, sent{2, out}, sent{9, Insert(2, true, pts(12), 2*second, true)})
	f("a start in place of an end", "3out* 8in 8out*(4s) 12in", "3 8 12", 2, sent{2.3, now}, sent{4, out})
	f("heartbeats", "", "", 0, sent{2, Section(0, nil, nil)}, sent{3, Section(7, nil, nil)}, sent{4, Signal(pts(5), Segmentation(1, 0x01, 0))})
	opportunity := Signal(pts(8), Segmentation(2, 0x30, 2*second), Segmentation(1, 0x34, 6*second))
	f("time_signal with ads in it", "8out*(6s) 14in*", "8 14", 3, sent{2, opportunity},
		sent{7, Signal(pts(10), Segmentation(2, 0x31, 0), Segmentation(3, 0x30, 4*second))}, sent{11, Signal(pts(14), Segmentation(3, 0x31, 0), Segmentation(1, 0x35, 0))})
	f("time_signal without an end", "8out*(6s) 14in", "8 14", 1, sent{2, opportunity})
	f("an end just after the planned one", "8out*(5.8s) 14in*", "8 14", 2, sent{2, Signal(pts(8), Segmentation(1, 0x22, 5800*time.Millisecond))}, sent{9, Signal(pts(14), Segmentation(1, 0x23, 0))})
	f("both commands", "8out*(6s) 14in", "8 14", 2, sent{2, out}, sent{3, opportunity})
	f("a cancelled descriptor", "", "", 2, sent{2, Signal(pts(8), Segmentation(1, 0x34, 0))}, sent{3, Signal(Now, []byte("\x02\x09CUEI\x00\x00\x00\x01\xff"))})
	programme := Signal(pts(9), Segmentation(5, 0x11, 0), Segmentation(6, 0x10, 0))
	f("a programme starts", "8out*(4s) 9signal* 12in", "8 12", 2, sent{2, out}, sent{3, programme}, sent{4, programme})
	f("stuffing", "8out*(4s) 12in", "8 12", 1, sent{2, append(slices.Clone(out), 0xff, 0xff)})
}

// An input fails within a break. Viewers still get one break that ends.
func TestABreakOutlastsItsInput(t *testing.T) {
	out := sent{2, Insert(1, true, pts(8), 10*second, true)}
	in := sent{13, Insert(1, false, pts(15), 0, false)}
	f := func(name, want string, first, second []sent, slateUntil int) {
		a, b := &input{messages: first}, &input{messages: second}
		got := marked(t, func(key int) *Schedule {
			if key < 10 {
				return &a.Schedule
			} else if key < slateUntil {
				return nil
			}
			return &b.Schedule
		}, a, b)
		if got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	f("a backup with the same messages", "8out*(10s) 15in*", []sent{out}, []sent{out, in}, 0)
	f("a backup without any", "8out*(10s) 18in", []sent{out}, nil, 0)
	f("a slate", "8out*(10s) 18in", []sent{out}, []sent{out}, 30)
	f("reopened", "8out*(10s) 15in*", []sent{out}, []sent{in}, 12)
	f("only the backup has it", "10out*(10s)-2s 18in", nil, []sent{out}, 0)
	f("the backup's past", "8out*(10s) 18in", []sent{out}, []sent{{1, Insert(9, true, pts(2), second, true)}, {1, Signal(pts(3), Segmentation(6, 0x10, 0))}}, 0)
}

func TestUnusableMessagesSayWhy(t *testing.T) {
	good := Insert(1, true, pts(8), 0, false)
	damaged, encrypted := slices.Clone(good), slices.Clone(good[:len(good)-4])
	damaged[20]++
	encrypted[4] |= 0x82
	var s Schedule
	for why, section := range map[string][]byte{
		"CRC": damaged, "encrypted": Seal(encrypted), "cut short": Section(5, good[14:21], nil), "pts_adjustment": Insert(1, true, pts(9000), 0, false), "wrong": nil,
	} {
		if news, err := s.Add(section, pts(2), 2*second); news != "" || err == nil || !strings.Contains(err.Error(), why) || len(s.pending) > 0 {
			t.Errorf("%s: %q, %v", why, news, err)
		}
	}
}

// Whatever comes, a schedule stays small, and marks alternate.
func FuzzSchedule(f *testing.F) {
	for _, section := range [][]byte{Insert(1, true, pts(8), second, true), Insert(1, false, Now, 0, false), Signal(pts(90), Segmentation(1, 0x34, second), Segmentation(1, 0x10, 0)), Signal(pts(9), Segmentation(1, 0x10, 0))} {
		f.Add(section[:len(section)-4], uint8(len(section)-10), uint8(3))
		f.Add(section[:len(section)-4], uint8(17), uint8(200))
	}
	f.Fuzz(func(t *testing.T, section []byte, varied, each uint8) {
		if len(section) < 3 {
			return
		}
		var s Schedule
		var m Marker
		on := false
		for key := range 12 {
			at := time.Duration(key) * second
			for range each {
				section[int(varied)%len(section)]++
				_, _ = s.Add(Seal(slices.Clone(section)), pts(float64(key)), at)
			}
			x := m.Mark(Boundary{Schedule: &s, At: at, Date: time.Unix(1e9, 0).Add(at)})
			m = x.After
			for _, tag := range x.Tags {
				if out := strings.HasPrefix(tag+":", "#EXT-X-CUE-OUT:"); out || tag == "#EXT-X-CUE-IN" {
					if on == out {
						t.Fatalf("%q", x.Tags)
					}
					on = out
				}
			}
			if len(s.pending) > maxEvents+1 || len(s.lastSeen) > maxEvents || len(s.passed) > maxEvents {
				t.Fatal(len(s.pending), len(s.lastSeen), len(s.passed))
			}
		}
	})
}

// A source that marks a break in its playlist and in its segments has one break, with the message's time.
func TestCuesOfAPlaylistBecomeBreaks(t *testing.T) {
	f := func(want string, from, to time.Duration, messages ...sent) {
		t.Helper()
		in := &input{messages: messages}
		for at, kind := range map[time.Duration]playlist.CueKind{from: playlist.CueOut, to: playlist.CueIn} {
			if err := in.AddCue(playlist.Cue{Kind: kind, Duration: 4 * second}, at*second); err != nil {
				t.Fatal(err)
			}
		}
		if got := marked(t, func(int) *Schedule { return &in.Schedule }, in); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	out, in := sent{2, Insert(1, true, pts(8), 0, false)}, sent{9, Insert(1, false, pts(12), 0, false)}
	f("8out(4s) 30in", 8, 30)
	f("8out* 12in*", 8, 12, out, in)
	f("8out* 12in*", 10, 14, out, in)
	f("8out* 14in", 10, 14, out)
	f("6out(4s) 12in*", 6, 12, out, in)
}
