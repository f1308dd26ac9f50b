package transmux

import "time"

// How much video may come without any frame of an audio track until the video no longer waits for it.
const (
	maxMissing = second
	// maxFirstMissing holds while no audio has come at all: a source that starts sends its video well ahead.
	maxFirstMissing = 3 * second
	// maxBlock holds for any source, however far apart its tracks arrive.
	maxBlock = 12 * second
)

// burstTime is how long a block of video may take to arrive, however much it holds.
const burstTime = time.Second

// forgetRatio is how many seconds pass until a track's blocks count as one second shorter.
const forgetRatio = 200

// An interleave tells audio that has stopped from audio that arrives in blocks. Fragmented MP4, for one, has seconds
// of video and then the audio for them. Media times are in ticks.
type interleave struct {
	missing      int64     // how much the leading track has advanced since the last frame of audio
	missingSince time.Time // when it started to
	pause        int64     // what missing was when the audio last resumed
	block        int64     // the longest recent pause that cost no audio
}

// advance records a step of the leading track.
func (l *interleave) advance(step int64, now time.Time) {
	if l.missing < second/4 { // these frames may be the end of the block before
		l.missingSince = now
	}
	l.missing += step
	l.block = max(0, l.block-step/forgetRatio)
}

// arrive records a frame of audio. seamless: it follows the one before without a hole. alone is how much audio has come
// since the last frame of the leading track.
func (l *interleave) arrive(seamless bool, alone int64) {
	if l.missing > 0 {
		l.pause = min(l.missing, maxBlock)
	}
	l.block = max(l.block, min(l.pause, alone))
	if seamless && l.missing <= maxBlock {
		l.block = max(l.block, l.missing)
	}
	l.missing = 0
}

// patience returns how much video waits for the track.
func (l *interleave) patience() int64 { return max(maxMissing, l.block*3/2) }

// scatter returns by how much the distance between the tracks varies because of blocks; 0: there are none.
func (l *interleave) scatter() int64 {
	if l.patience() == maxMissing {
		return 0
	}
	return l.block
}

// isExpected reports whether more audio is likely to come. first: the source has sent none yet.
func (l *interleave) isExpected(now time.Time, first bool) bool {
	switch {
	case l.missing > maxBlock:
		return false
	case l.missing <= l.patience(), first && l.missing <= maxFirstMissing:
		return true
	}
	// A block may be longer than all before it, since GOPs vary.
	return (first || l.scatter() > 0) && now.Sub(l.missingSince) < burstTime
}
