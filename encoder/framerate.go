package encoder

import "weir/encoder/ladder"

// neededRate returns the frame rate that keeps all frames of the input's fastest part so far: rate, or a higher one.
func (f *feed) neededRate(rate float64) float64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if rate <= 0 || f.journal.hasDrift() { // frames move closer together while weir corrects a clock
		return rate
	}
	return f.video.neededRate(rate)
}

// media describes the run's input, at the frame rate that it has been seen to need.
func (r *run) media() *ladder.Media {
	m := r.feed.media(r.follower)
	if m.Video != nil {
		m.Video.FrameRate = r.feed.neededRate(m.Video.FrameRate)
	}
	return m
}

// isOutpaced reports whether the input has become faster than the run's FFmpeg was set up for.
func (r *run) isOutpaced() bool { return r.feed.neededRate(r.plan.SourceRate) > r.plan.SourceRate }
