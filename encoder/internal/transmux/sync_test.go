package transmux_test

import (
	"bytes"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weir/bench/tier"
	"weir/encoder/internal/transmux"
	damage "weir/internal/format/mpegts/damagetest"
)

const (
	ms       = time.Millisecond
	sec      = time.Second
	minute   = time.Minute
	day      = 24 * time.Hour
	aacFrame = 1024 * sec / 48000
	ntscClip = 640 * 1001 * sec / 30000 // whole frames of 29.97 a second, and of AAC
)

// dayOr returns how long a simulated day is: shorter for make test.
func dayOr(t *testing.T, short time.Duration) time.Duration {
	if tier.Short(t) {
		return short
	}
	tier.Unraced(t)
	return day
}

// endsInSync fails the test unless the viewer has recognised a share of the audio, is in sync now, and was never out of
// sync for longer than that.
func (v *viewer) endsInSync(share float64, longest time.Duration) {
	v.t.Helper()
	if v.heard.Seconds() < share*v.played.Seconds() || v.played == 0 || v.late.Abs() > inSync || v.longest > longest {
		v.t.Errorf("%v; %v were heard; want %.0f %%, and at most %v out of sync: %v", v, v.heard, 100*share, longest, v.events[:min(8, len(v.events))])
	}
}

// For a day a feed suffers all that networks and clocks do. Only the moments after an outage or a jump, and frames that
// came out of order, are out of sync, and FFmpeg finds the flashes and beeps of the last minutes together.
func TestAFlashAndABeepStayTogetherForADayOfAllDamage(t *testing.T) {
	t.Parallel()
	length, r := dayOr(t, 20*minute), newReference(t, damage.Clapper{})
	jumps := func(at time.Duration) time.Duration { return damage.Wrap - 5*minute - at/(7*minute)%3*time.Hour }
	feed := r.loop().Resample(-3e-4, aacFrame).Shift(damage.Audio, damage.Drift(2e-4)).Shift(damage.All, jumps).
		Unstamp(damage.All, damage.Spells(1, 3*minute, 2*sec)).Pause(damage.Audio, damage.Spells(2, 11*minute, 20*sec)).Remap(4*minute).
		Delay(damage.Drift(1e-4)).Lose(3, 0.005).Outage(damage.Spells(4, minute, sec)).Outage(damage.Spells(5, 9*minute, 20*sec)).
		Reorder(6, 0.001, 100*ms).Duplicate(7, 0.001, 100*ms).Bursts(300 * ms)
	v := r.viewer(t)
	v.settled, v.keep = 6*minute, length-min(length/20, 4*minute)
	v.watch(feed.Until(length)).endsInSync(0.9, 3*sec)
	if v.apart > v.played/200 || v.played < length*9/10 {
		t.Errorf("%v of %v are out of sync", v.apart, v.played)
	}
	if v.count(transmux.Drifted) != 2 { // the other is about the missing timestamps
		t.Errorf("the drift is not reported once: %v", v.events)
	}
	v.decodes(int((length - v.keep) / (5 * sec)))
}

// Viewers of a healthy source get each of its frames, and its operator gets no warning, however it is multiplexed.
func TestAHealthyFeedIsNeverRepaired(t *testing.T) {
	t.Parallel()
	const longPES = "-muxdelay 0.7 -q:a 1" // and a variable bit rate
	wander := func(at time.Duration) time.Duration {
		return damage.Wave(5*minute, 700*ms)(at) + damage.Wave(11*sec, 300*ms)(max(0, at-10*minute))
	}
	for name, c := range map[string]struct {
		clip damage.Clapper
		how  func(damage.Feed) damage.Feed
	}{
		"a broadcast whose video is ahead by a varying second": {damage.Clapper{Codec: "mp2", Options: "-muxdelay 0.24 -bf 2"},
			func(f damage.Feed) damage.Feed { return f.Lag(damage.Video, wander).Delay(damage.Drift(3e-5)) }},
		"29.97 frames a second with long PES packets, in bursts": {damage.Clapper{FrameRate: "30000/1001", Length: ntscClip, Options: longPES},
			func(f damage.Feed) damage.Feed { return f.Bursts(1900 * ms) }},
		"59.94 frames a second, with the audio a second behind": {damage.Clapper{FrameRate: "60000/1001", Length: ntscClip, Options: longPES},
			func(f damage.Feed) damage.Feed { return f.Lag(damage.Audio, damage.Step(0, 600*ms)) }},
		"44.1 kHz in milliseconds, over a network whose delay varies": {damage.Clapper{SampleRate: 44100, Length: 10240 * ms},
			func(f damage.Feed) damage.Feed { return f.Round(ms).Delay(wander).Delay(damage.Jitter(1, 80*ms)) }},
		"a camera whose timestamps jitter": {damage.Clapper{FrameRate: "15", SampleRate: 16000},
			func(f damage.Feed) damage.Feed {
				return f.Shift(damage.Video, damage.Jitter(1, 40*ms)).Shift(damage.Audio, damage.Jitter(2, 40*ms))
			}},
		"radio": {damage.Clapper{Options: "-vn " + longPES}, func(f damage.Feed) damage.Feed { return f.Round(ms).Bursts(4 * sec) }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			length, r := dayOr(t, 3*minute), newReference(t, c.clip)
			v := r.viewer(t).watch(c.how(r.loop().Shift(damage.All, damage.Step(0, damage.Wrap-length/2))).Until(length))
			v.endsInSync(0.9, 0)
			if len(v.events) > 0 || v.played < length-10*sec {
				t.Errorf("%v are played, with these reports: %v", v.played, v.events[:min(8, len(v.events))])
			}
		})
	}
}

// Fragmented MP4 has a GOP of video and then its audio, or the other way round. Viewers hear all of it from the start.
func TestAudioThatArrivesInBlocksIsKept(t *testing.T) {
	t.Parallel()
	r := newReference(t, damage.Clapper{})
	// blocks holds a track back until a little after the end of each block, whose lengths repeat.
	blocks := func(after time.Duration, lengths ...time.Duration) damage.Curve {
		return func(at time.Duration) time.Duration {
			end := after
			for i := 0; end <= at; i++ {
				end += lengths[i%len(lengths)]
			}
			return end - at
		}
	}
	fragments := func(second damage.Tracks, lengths ...time.Duration) damage.Feed {
		return r.loop().Lag(second, blocks(-2*ms, lengths...)).Delay(blocks(-ms, lengths...))
	}
	f := func(name string, feed damage.Feed) {
		t.Helper()
		v := r.viewer(t).watch(feed.Until(2 * minute))
		v.endsInSync(0.9, 0)
		if len(v.events) > 0 || v.played < 100*sec {
			t.Errorf("%s: %v: %v", name, v, v.events)
		}
	}
	f("GOPs of 2 s", fragments(damage.Audio, 2*sec))
	f("GOPs of 10 s", fragments(damage.Audio, 10*sec))
	f("GOPs that vary", fragments(damage.Audio, sec, 4*sec, 400*ms, 9*sec))
	f("audio first", fragments(damage.Video, 4*sec))
	f("steady video", r.loop().Lag(damage.Audio, blocks(0, 2500*ms)))

	stops := fragments(damage.Audio, 2*sec).Pause(damage.Audio, damage.Between(21*sec, day))
	v := r.viewer(t).watch(stops.Until(25 * sec))
	if v.played < 22*sec || !strings.Contains(fmt.Sprint(v.events), "has stopped") {
		t.Errorf("the video waits for audio that has stopped: %v: %v", v, v.events)
	}
}

// Each flaw alone costs no more than it has to, and is reported.
func TestEachFlawIsRepaired(t *testing.T) {
	t.Parallel()
	r := newReference(t, damage.Clapper{})
	f, always := r.loop(), damage.Between(0, day)
	apart := f.Lag(damage.All, damage.Step(0, 700*ms)) // its PCR is far from its timestamps
	outages := damage.Spells(1, 30*sec, 10*sec)
	audioDrifts := func(share float64) damage.Feed { return f.Shift(damage.Audio, damage.Drift(share)) }
	restarts := func(share float64) damage.Feed { // every two minutes
		return f.Shift(damage.Audio, func(at time.Duration) time.Duration { return damage.Drift(share)(at % (2 * minute)) }).
			Shift(damage.All, func(at time.Duration) time.Duration { return -at.Truncate(2 * minute) })
	}
	for _, c := range []struct {
		name    string
		feed    damage.Feed
		length  time.Duration
		apart   time.Duration // the longest spell out of sync
		headers int           // 0: any number
		says    string
	}{
		{"lost datagrams", f.Lose(1, 0.02), minute, 0, 1, "adds silence"},
		{"short outages", f.Outage(damage.Spells(1, 10*sec, sec)), minute, 0, 1, "adds silence"},
		{"long outages", f.Outage(outages), 3 * minute, 250 * ms, 0, "jumped"},
		{"reordering", f.Reorder(1, 0.01, 100*ms), minute, 150 * ms, 1, "drops them"},
		{"duplicates", f.Duplicate(1, 0.01, 100*ms), minute, 150 * ms, 1, "drops them"},
		{"new tables and PIDs", f.Remap(5 * sec), minute, 0, 1, ""},
		{"audio that stops and returns", f.Pause(damage.Audio, damage.Between(20*sec, 25*sec)), 2 * minute, 0, 1, "has stopped"},
		{"video that stops and returns", f.Pause(damage.Video, outages), 3 * minute, 0, 0, "jumped"},

		{"a jump ahead", f.Shift(damage.All, damage.Step(20*sec, time.Hour)), minute, 0, 2, "jumped"},
		{"a jump back", f.Shift(damage.All, damage.Step(20*sec, -2*sec)), minute, 0, 2, "jumped"},
		{"a small jump ahead", f.Shift(damage.All, damage.Step(20*sec, sec)), minute, 0, 1, "adds silence"},
		{"a small jump back", f.Shift(damage.All, damage.Step(20*sec, -800*ms)), minute, 800 * ms, 1, "drops them"},
		{"a jump of the audio alone", f.Shift(damage.Audio, damage.Step(20*sec, -5*sec)), minute, 0, 1, ""},
		{"a jump of the video alone", f.Shift(damage.Video, damage.Step(20*sec, time.Hour)), minute, 0, 2, "jumped"},
		{"audio with a clock of its own, and outages", f.Shift(damage.Audio, damage.Step(0, time.Hour)).Outage(outages), 3 * minute, 250 * ms, 0, "jumped"},

		{"a fast sample clock", f.Resample(2e-3, aacFrame), minute, 0, 1, "drops them"},
		{"a slow sample clock", f.Resample(-2e-3, aacFrame), minute, 0, 1, "adds silence"},
		{"audio timestamps that gain 0.01 %", audioDrifts(1e-4), 10 * minute, 0, 1, "0.01 % fast"},
		{"audio timestamps that lose 0.1 %", audioDrifts(-1e-3), 2 * minute, 0, 1, "0.1 % slow"},
		{"audio timestamps that lose 8 %", audioDrifts(-0.08), minute, 20 * sec, 1, "8 % slow"},
		{"drift and outages", audioDrifts(2e-4).Outage(outages), 10 * minute, 250 * ms, 0, "0.02 % fast"},
		{"drift and restarts", restarts(5e-4), 7 * minute, 4 * sec, 4, "0.05 % fast"},
		{"fast drift and restarts", restarts(0.03), 7 * minute, 20 * sec, 4, "3 % fast"},
		{"drift under video that is ahead by a varying time", audioDrifts(1e-3).Lag(damage.Video, damage.Wave(20*sec, sec)), 5 * minute, 3 * minute, 1, "0.1 % fast"},
		{"drift that starts later", f.Shift(damage.Audio, func(at time.Duration) time.Duration { return max(0, at-20*minute) / 1000 }), 26 * minute, 5 * minute, 1, "0.1 % fast"},
		{"25 frames a second that are stamped as 30", f.Shift(damage.Video, damage.Drift(-1./6)), minute, 20 * sec, 1, "the clock of the video"},
		{"25 frames a second that are stamped as 15", f.Shift(damage.Video, damage.Drift(2./3)), 2 * minute, 25 * sec, 1, "the clock of the video"},

		{"no timestamps", f.Unstamp(damage.All, always), minute, 0, 1, "without timestamps"},
		{"no timestamps, and losses", f.Unstamp(damage.All, always).Lose(1, 0.005), 3 * minute, 100 * ms, 1, "without timestamps"},
		{"audio without timestamps", apart.Unstamp(damage.Audio, always), minute, 0, 1, "without timestamps"},
		{"video without timestamps", apart.Unstamp(damage.Video, always), minute, 250 * ms, 1, "without timestamps"},
		{"timestamps that are missing for seconds", apart.Unstamp(damage.All, damage.Spells(1, 10*sec, 4*sec)), minute, 0, 1, "without timestamps"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.length > 3*minute {
				tier.Long(t)
			}
			v := r.viewer(t).watch(c.feed.Until(c.length))
			v.endsInSync(0.7, c.apart)
			if said := fmt.Sprint(v.events); c.headers > 0 && v.headers != c.headers || !strings.Contains(said, c.says) || c.says == "" && len(v.events) > 0 {
				t.Errorf("%d headers, want %d; want a report of %q in %s", v.headers, c.headers, c.says, said)
			}
		})
	}
}

// A source alternates between two formats of audio and loses datagrams. A change costs one discontinuity at most, and
// FFmpeg finds the flashes and beeps together.
func TestAudioStaysInSyncWhenItsFormatChanges(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		first, second damage.Clapper
		headers       int
	}{
		{"AAC from mono to 5.1", damage.Clapper{}, damage.Clapper{Channels: 6}, 4},
		{"AAC from 48 to 32 kHz", damage.Clapper{}, damage.Clapper{SampleRate: 32000}, 4},
		{"AC-3 from stereo to 5.1", damage.Clapper{Codec: "ac3", Channels: 2}, damage.Clapper{Codec: "ac3", Channels: 6}, 1},
		{"AC-3 from 48 to 32 kHz", damage.Clapper{Codec: "ac3", Channels: 2}, damage.Clapper{Codec: "ac3", SampleRate: 32000}, 4},
		{"MP2 from mono to stereo", damage.Clapper{Codec: "mp2"}, damage.Clapper{Codec: "mp2", Channels: 2}, 1},
		{"MP2 from 48 to 24 kHz", damage.Clapper{Codec: "mp2"}, damage.Clapper{Codec: "mp2", SampleRate: 24000}, 4},
		{"from AAC to AC-3", damage.Clapper{}, damage.Clapper{Codec: "ac3", Channels: 2}, 4},
	} {
		t.Run(c.name, func(t *testing.T) {
			tier.Long(t)
			r := newReference(t, c.first, c.second)
			v := r.viewer(t)
			v.keep = 0
			v.watch(r.loop().Lose(1, 0.003).Until(38*sec)).endsInSync(0.9, 0)
			if v.headers != c.headers {
				t.Errorf("%d headers, want %d: %v", v.headers, c.headers, v.events)
			}
			v.decodes(8)
		})
	}
}

// Chromium stops at the first error of its decoder, so video that is copied must decode without any.
func TestCopiedVideoDecodesStrictlyAfterLosses(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	for _, frames := range []string{"-bf 0", "-bf 3"} {
		r := newReference(t, damage.Clapper{Size: "160x90", Options: "-preset veryfast -crf 12 " + frames})
		v := r.viewer(t)
		v.keep = 0
		v.watch(r.loop().Lose(1, 0.005).Duplicate(2, 0.002, 200*ms).Until(minute))
		if v.played < 45*sec {
			t.Errorf("%s: only %v are played", frames, v.played)
		}
		for _, file := range v.files {
			cmd := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields("-v error -xerror -err_detect explode -threads 1 -i - -an -fps_mode passthrough -f framecrc -")...)
			cmd.Stdin = bytes.NewReader(file)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%s: %v: %s", frames, err, out[max(0, len(out)-300):])
			}
		}
	}
}

// Listeners of a channel without video get as much audio as time has passed, through losses and a wrong sample clock.
func TestRadioKeepsItsLength(t *testing.T) {
	t.Parallel()
	r := newReference(t, damage.Clapper{Options: "-vn"})
	v := r.viewer(t).watch(r.loop().Resample(0.01, aacFrame).Lose(1, 0.02).Outage(damage.Spells(2, 10*sec, sec)).Until(5 * minute))
	if v.headers != 1 || v.played > 5*minute || v.played < 5*minute-2*sec || v.filled == 0 || v.dropped == 0 {
		t.Errorf("%v: %v", v, v.events)
	}
}

// Whatever a feed suffers for a minute, the viewer finds no broken promise, and is in sync again once it is over.
func TestTheMuxerKeepsItsPromisesUnderAnyDamage(t *testing.T) {
	t.Parallel()
	tier.Long(t)
	references := []*reference{newReference(t, damage.Clapper{}), newReference(t, damage.Clapper{Codec: "mp2", Options: "-muxdelay 0.24 -bf 2"})}
	rapid.Check(t, func(rt *rapid.T) {
		r := references[rapid.IntRange(0, 1).Draw(rt, "clip")]
		upTo := func(name string, most time.Duration) time.Duration {
			return time.Duration(rapid.Int64Range(1, most.Milliseconds()).Draw(rt, name)) * ms
		}
		seed, tracks := rapid.Uint64().Draw(rt, "seed"), damage.Tracks(rapid.IntRange(1, 3).Draw(rt, "tracks"))
		spells := func(n uint64, longest time.Duration) damage.Period {
			during := damage.Spells(seed+n, 10*sec, longest)
			return func(at time.Duration) bool { return at < minute && during(at) }
		}
		f := r.loop()
		for _, kind := range slices.Sorted(slices.Values(rapid.SliceOfNDistinct(rapid.IntRange(0, 8), 1, 5, rapid.ID).Draw(rt, "kinds"))) {
			switch kind {
			case 0:
				f = f.Shift(damage.All, damage.Step(5*sec+upTo("jump at", 50*sec), upTo("jump", 20*sec)*time.Duration(rapid.SampledFrom([]int{-1, 1, 1000}).Draw(rt, "times"))))
			case 1:
				f = f.Pause(tracks, spells(1, upTo("pause", 8*sec)))
			case 2:
				f = f.Unstamp(tracks, spells(2, upTo("unstamped", 3*sec)))
			case 3:
				f = f.Remap(5*sec + upTo("remap", 20*sec))
			case 4:
				f = f.Lag(tracks, damage.Step(0, upTo("lag", 900*ms)))
			case 5:
				f = f.Lose(seed, 0.03)
			case 6:
				f = f.Outage(spells(3, upTo("outage", 8*sec)))
			case 7:
				f = f.Reorder(seed+4, 0.005, upTo("reorder", 300*ms)).Duplicate(seed+5, 0.005, upTo("duplicate", 300*ms))
			case 8:
				f = f.Bursts(upTo("bursts", 3*sec))
			}
		}
		v := r.viewer(rt)
		v.settled = 70 * sec
		v.watch(f.Until(90*sec)).endsInSync(0.1, 500*ms)
	})
}
