package ladder

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// maxSpeedup is how many times faster a source may get before it needs more threads than FFmpeg was started with.
const maxSpeedup = 4

// splitFields doubles the frame rate of video that may be interlaced, if the operator wants a frame of each field. Any frame
// of MPEG-2 may be.
func (p *plan) splitFields() {
	video := *p.m.Video
	if !p.s.FieldRate || !video.Interlaced && !video.is("mp4v") || video.FrameRate <= 0 || video.FrameRate > maxRaised/2 {
		return
	}
	video.FrameRate *= 2
	video.Interlaced = true
	p.m = &Media{Video: &video, Audio: p.m.Audio}
	p.fields = true
}

// followsSource reports whether a ladder without a copied top gets faster when its source does.
//
// x264 spends its bit rate by the timestamps, and it holds a frame back for that. With ZeroLatency, and in x265,
// each frame has a fixed share, so twice the frames take twice the bit rate. Other encoders are taken to do the same.
func (p *plan) followsSource() bool {
	if p.s.Codec != "h264" || p.s.Tools.Hardware != "" || p.s.Tune == ZeroLatency || p.tracks[0].Copied {
		return false
	}
	video := p.m.Video
	return !video.Interlaced && video.FrameRate > 0 && wholeRate(video.FrameRate) < maxRaised
}

// sourceRate returns [Plan.SourceRate] for a plan that encodes video.
func (p *plan) sourceRate() float64 {
	switch {
	case p.tracks[0].Copied:
		return 0
	case p.followsSource():
		return maxSpeedup * p.m.Video.FrameRate
	}
	return p.m.Video.FrameRate
}

// variableMode returns the -fps_mode of renditions whose frame rate may vary; "": it is constant.
func (p *plan) variableMode() string {
	switch {
	case p.tracks[0].Copied:
		// "Matching content in Variant Streams MUST have matching timestamps" (RFC 8216 6.2.4). Making the rate constant
		// would also drop key frames of a source whose timestamps jitter.
		return "passthrough"
	case p.followsSource():
		return "vfr" // drops the frames that go back when FFmpeg sets its filters up anew
	}
	return ""
}

// skip returns how much of the source is skipped, so that video and audio start together. At a constant rate FFmpeg
// sees to that.
func (p *plan) skip() time.Duration {
	if p.tracks[0].Kind != "video" || !p.followsSource() {
		return p.s.Skip
	}
	rate := p.m.Video.FrameRate
	frames := math.Round(p.s.Skip.Seconds() * rate)
	return time.Duration(math.Round(frames/rate*1e6)) * time.Microsecond
}

// timing returns the filters that decide which frames are encoded, and when they are shown.
func (p *plan) timing() string {
	switch rate := p.m.Video.frames(); {
	case rate <= 0 || p.tracks[0].Copied:
		return "null"
	case p.followsSource():
		return atLeast(rate)
	case rate == p.m.Video.FrameRate:
		return Spread(Rational(rate)) + "," + p.constant(rate)
	default:
		return p.constant(rate)
	}
}

// constant returns the filters that make a frame for each tick of a rate.
func (p *plan) constant(rate float64) string {
	if p.isMarked() { // newer FFmpegs count the key frames from the first frame, and the patterns count from 0
		return fromZero + ",fps=" + Rational(rate)
	}
	return "fps=" + Rational(rate)
}

// atLeast returns filters that work like fps while a source has that rate or less, and keep its frames while it has
// more, up to maxRaised. Passing all timestamps on would not do: a source that pauses or loses frames would get
// overlong parts and late key frames.
func atLeast(rate float64) string {
	return strings.Join([]string{limitRate(), Spread(Rational(rate)), placeFrames(rate), fillTicks(Rational(rate))}, ",")
}

// limitRate returns a leaky bucket that drops frames beyond maxRaised a second. Variable 0 is when the next frame is
// due, which may come 50 ms early.
func limitRate() string {
	return fmt.Sprintf("select='if(gte(t+0.05,ld(0))+eq(n,0),st(0,if(n,max(t,ld(0)),t)+0.999/%d);1)'", maxRaised)
}

// placeFrames returns the filter that moves each frame to the nearest tick, or just behind a frame that is there
// already. While the source is 8 % faster than the ticks, its frames keep their times, so that motion stays even.
//
// Timestamps count [Hundredths], and come out as even numbers. Variable 0 is a moving average of how much less than a
// tick the frames last.
func placeFrames(rate float64) string {
	const (
		measure = "if(N,st(0,lerp(ld(0),100-min(PTS-PREV_INPTS,200),1/8)))"
		place   = "st(1,if(gt(ld(0),8),2*round(PTS/2),100*round(PTS/100)))"
	)
	apart := 2 * math.Ceil(rate/2) // 10 ms
	return fmt.Sprintf("setpts='%s;%s;if(N,max(ld(1),PREV_OUTPTS+%g),ld(1))'", measure, place, apart)
}

// fromZero has the fps behind it fill from the start of the audio. Video that starts later would leave a hole at a change
// of inputs. The start_time of fps would fill from the channel's start whenever FFmpeg sets its filters up anew.
const fromZero = "setpts='if(eq(N,0)*lt(T,5),0,PTS)'"

// fillTicks returns the filters that repeat a frame at each tick that has none within half a tick.
//
// fps makes a spare frame for every tick. The spares pass select 49 hundredths late, so that it has seen the source's
// frames for their tick, and knows them by their odd timestamps. Only the first has closed captions.
func fillTicks(rate string) string {
	clock := Hundredths(rate)
	return "split[own][spare];" +
		"[spare]sidedata=mode=delete:type=A53_CC:enable=n," + fromZero + "," +
		"fps=" + rate + "," + clock + ",setpts=PTS+49[late];" +
		"[own][late]interleave," + clock + ",select='not(mod(pts,2)*lt(pts-prev_selected_pts,100))'," +
		"setpts='PTS-49*mod(PTS,2)'"
}
