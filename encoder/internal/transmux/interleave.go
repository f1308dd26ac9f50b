package transmux

import "time"

// Limits on how much video may arrive without a frame of an audio track, before the audio counts as stopped.
const (
	// minWait applies to a source that interleaves its tracks finely.
	minWait = second
	// maxWaitAtStart holds while no audio has come at all: a source that starts sends its video well ahead.
	maxWaitAtStart = 3 * second
	// maxBlock holds for any source, however far apart its tracks arrive.
	maxBlock = 12 * second
)

// burstTime is how long a block of video may take to arrive, however much it holds.
const burstTime = time.Second

// decayRatio is how many seconds of video shorten the learned block length by one second.
const decayRatio = 200

// An audioWait decides how long the transmuxer holds video back for one audio track. Some sources interleave coarsely:
// fragmented MP4 has a block of seconds of video, and then the audio for it. So the audioWait learns the length of
// these blocks, and takes the audio for stopped only after a longer pause. Media times are in ticks, and "video" means
// the leading track.
type audioWait struct {
	videoAhead  int64     // how much the leading track has advanced since the last frame of audio
	aheadSince  time.Time // when that advance started
	lastPause   int64     // the value of videoAhead when the audio last resumed
	blockLength int64     // the longest recent pause that cost no audio
}

// onVideo records a step of the leading track.
func (l *audioWait) onVideo(step int64, now time.Time) {
	if l.videoAhead < second/4 { // these frames may be the end of the block before
		l.aheadSince = now
	}
	l.videoAhead += step
	l.blockLength = max(0, l.blockLength-step/decayRatio)
}

// onAudio records a frame of audio. seamless: it follows the one before without a gap. audioAhead is how much audio has come
// since the last frame of the leading track.
func (l *audioWait) onAudio(seamless bool, audioAhead int64) {
	if l.videoAhead > 0 {
		l.lastPause = min(l.videoAhead, maxBlock)
	}
	l.blockLength = max(l.blockLength, min(l.lastPause, audioAhead))
	if seamless && l.videoAhead <= maxBlock {
		l.blockLength = max(l.blockLength, l.videoAhead)
	}
	l.videoAhead = 0
}

// waitLimit returns how much video is held back for the audio track.
func (l *audioWait) waitLimit() int64 { return max(minWait, l.blockLength*3/2) }

// jitter returns by how much the distance between the tracks varies because of blocks; 0: there are none.
func (l *audioWait) jitter() int64 {
	if l.waitLimit() == minWait {
		return 0
	}
	return l.blockLength
}

// expectsAudio reports whether more audio is likely to come. first: the source has sent none yet.
func (l *audioWait) expectsAudio(now time.Time, first bool) bool {
	switch {
	case l.videoAhead > maxBlock:
		return false
	case l.videoAhead <= l.waitLimit(), first && l.videoAhead <= maxWaitAtStart:
		return true
	}
	// A block may be longer than all before it, since GOPs vary.
	return (first || l.jitter() > 0) && now.Sub(l.aheadSince) < burstTime
}
