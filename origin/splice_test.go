package origin

import (
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/redundancy/splice"
)

// A trackEncoder sends one track of a named encoder, with a request for each segment of five chunks.
type trackEncoder struct {
	*caster
	encoder string
	upload  *flow
}

func (r *rig) trackEncoder(encoder, path, source string, clock time.Duration) *trackEncoder {
	p := &trackEncoder{caster: r.caster(path, source), encoder: encoder, upload: r.beginAs(encoder, path)}
	p.upload.send(p.src.Init())
	p.restart(clock)
	return p
}

// restart ends the open request. The next chunk has that media time.
func (p *trackEncoder) restart(clock time.Duration) {
	if p.upload != nil {
		_ = p.upload.end()
	}
	p.upload, p.clock = nil, clock
}

// pushNow sends the next chunk of each.
func pushNow(all ...*trackEncoder) {
	for _, p := range all {
		if p.upload == nil {
			p.upload = p.r.beginAs(p.encoder, p.path)
		}
		p.upload.send(p.chunk())
		if p.clock%(5*bench.Unit) == 0 {
			p.restart(p.clock)
		}
	}
}

// pushLive sends n chunks of each, as they are made.
func pushLive(n int, all ...*trackEncoder) {
	for range n {
		time.Sleep(bench.Unit)
		pushNow(all...)
	}
}

// withSoundApart has encoder a on air for 12 s. Its backup's sound was the first of that to come.
func withSoundApart(t *testing.T, f func(r *rig, pictures, sound, backupPictures, backupSound *trackEncoder)) {
	underClock(t, Options{}, func(r *rig) {
		v, a := r.trackEncoder("@a", "Streams(v.cmfv)", "mute", 0), r.trackEncoder("@a", "Streams(a.cmfa)", "sound", 0)
		pushLive(10, v, a)
		ba, bv := r.trackEncoder("@b", "Streams(a.cmfa)", "sound", time.Hour), r.trackEncoder("@b", "Streams(v.cmfv)", "mute", time.Hour)
		pushLive(19, v, a, ba, bv)
		pushNow(v, a)
		time.Sleep(200 * time.Millisecond)
		pushNow(ba, bv)
		f(r, v, a, bv, ba)
	})
}

// changedOnce demands one discontinuity and no gap in pictures and sound, and so many failovers. At a timeline with
// sound alone hls.js would stand until that has left the playlist.
func (r *rig) changedOnce(failovers float64) {
	r.Helper()
	for _, name := range []string{"v", "a"} {
		w := r.snap(name).Window
		if n := w[len(w)-1].Timeline - w[0].Timeline; n != 1 || slices.ContainsFunc(w, func(s *live.Segment) bool { return s.Upload == nil }) {
			r.Errorf("%s has %d discontinuities, or a gap:\n%s", name, n, r.log.String())
		}
	}
	r.counts("weir_origin_failovers_total", failovers)
}

// openParts demands so many parts in the open segments of pictures and sound.
func (r *rig) openParts(pictures, sound int) {
	r.Helper()
	if v, a := len(r.snap("v").Parts), len(r.snap("a").Parts); v != pictures || a != sound {
		r.Errorf("%d parts of pictures and %d of sound are open, want %d and %d", v, a, pictures, sound)
	}
}

// A backup goes on air in the middle of a segment. Players find the discontinuity in the pictures' playlist first.
func TestSoundTrailsThePicturesAtAFailover(t *testing.T) {
	withSoundApart(t, func(r *rig, _, _, pictures, sound *trackEncoder) {
		pushLive(2, pictures, sound)
		for began := time.Now(); len(r.snap("v").Parts) == 0 && time.Since(began) < 2*time.Second; {
			time.Sleep(time.Millisecond)
		}
		time.Sleep(splice.AudioTrails / 2)
		r.openParts(2, 0)
		time.Sleep(splice.AudioTrails/2 + ingest.TickEvery)
		r.openParts(2, 2)
	})
}

// A backup goes on air when its sound has begun a segment and its pictures have not, and then its clock jumps.
func TestABackupGoesOnAirWithItsPictures(t *testing.T) {
	withSoundApart(t, func(r *rig, _, _, pictures, sound *trackEncoder) {
		pushLive(1, sound)
		time.Sleep(750 * time.Millisecond)
		if !strings.Contains(r.log.String(), "encoder b goes on air") {
			t.Fatalf("no failover:\n%s", r.log.String())
		}
		sound.restart(2 * time.Hour)
		pictures.restart(2 * time.Hour)
		pushLive(10, sound, pictures)
		r.changedOnce(1)
	})
}

// eitherFirst restarts the encoder on air, as a supervisor does at once. One of its tracks will come before the other.
func eitherFirst(t *testing.T, f func(r *rig, first, second *trackEncoder, backup []*trackEncoder)) {
	for _, soundFirst := range []bool{true, false} {
		withSoundApart(t, func(r *rig, first, second, backupPictures, backupSound *trackEncoder) {
			if soundFirst {
				first, second = second, first
			}
			first.restart(2 * time.Hour)
			second.restart(2 * time.Hour)
			f(r, first, second, []*trackEncoder{backupPictures, backupSound})
		})
	}
}

// The backup takes over between the first sound and the first pictures of a restarted encoder. Viewers get neither.
func TestHalfOfARestartedEncoderIsLeftOut(t *testing.T) {
	eitherFirst(t, func(r *rig, first, second *trackEncoder, backup []*trackEncoder) {
		pushLive(4, append(backup, first)...)
		pushLive(8, append(backup, first, second)...)
		r.changedOnce(1)
	})
}

// The origin sees the old request for pictures end only after the new sound has come. That is no sign of life.
func TestSoundWaitsForPicturesWhoseUploadEndsLate(t *testing.T) {
	withSoundApart(t, func(r *rig, pictures, sound, backupPictures, backupSound *trackEncoder) {
		pushLive(2, pictures, sound, backupPictures, backupSound)
		sound.restart(2 * time.Hour)
		pushLive(1, sound, backupPictures, backupSound)
		time.Sleep(20 * time.Millisecond)
		pictures.restart(2 * time.Hour)
		pushLive(12, sound, backupPictures, backupSound)
		r.changedOnce(1)
	})
}

// Both come before the backup takes over, and are published together.
func TestSoundAndPicturesOfARestartedEncoderBeginTogether(t *testing.T) {
	eitherFirst(t, func(r *rig, first, second *trackEncoder, backup []*trackEncoder) {
		pushLive(1, append(backup, first)...)
		r.openParts(0, 0)
		pushNow(second)
		r.openParts(1, 1)
		pushLive(10, append(backup, first, second)...)
		r.changedOnce(0)
	})
}

// Only the sound's clock jumps. The pictures join it with their next segment, and it goes on long before that.
func TestSoundDoesNotWaitForPicturesThatGoOn(t *testing.T) {
	withSoundApart(t, func(r *rig, pictures, sound, backupPictures, backupSound *trackEncoder) {
		sound.restart(2 * time.Hour)
		pushLive(3, pictures, sound, backupPictures, backupSound)
		if n := len(r.snap("a").Parts); n != 3 {
			t.Errorf("%d parts of sound, want 3", n)
		}
	})
}

// The only encoder that is left has no pictures. Its sound goes on without them.
func TestSoundWaitsForPicturesForTwoTargetDurations(t *testing.T) {
	f := func(what string, left func(pictures, sound, backupSound *trackEncoder) *trackEncoder) {
		withSoundApart(t, func(r *rig, pictures, sound, _, backupSound *trackEncoder) {
			sound = left(pictures, sound, backupSound)
			before := r.snap("a").Next
			pushLive(8, sound)
			if r.snap("a").Next != before {
				t.Errorf("%s: the sound does not wait", what)
			}
			pushLive(4, sound)
			if r.snap("a").Next == before {
				t.Errorf("%s: the sound still waits\n%s", what, r.log.String())
			}
		})
	}
	f("a restart", func(pictures, sound, _ *trackEncoder) *trackEncoder {
		pushLive(5, pictures, sound)
		sound.restart(2 * time.Hour)
		return sound
	})
	f("a failover", func(_, _, backupSound *trackEncoder) *trackEncoder { return backupSound })
}

// The encoder restarts without one of its renditions. The others go on at once.
func TestSoundWaitsForOneRenditionOfPictures(t *testing.T) {
	withSoundApart(t, func(r *rig, pictures, sound, _, _ *trackEncoder) {
		small := r.trackEncoder("@a", "Streams(w.cmfv)", "mute", pictures.clock)
		pushLive(15, pictures, small, sound)
		pictures.restart(2 * time.Hour)
		sound.restart(2 * time.Hour)
		pushLive(2, sound, pictures)
		r.openParts(2, 2)
	})
}
