package cmaf

import (
	"slices"
	"time"

	"github.com/Eyevinn/mp4ff/mp4"
)

// Browsers play audio frames back to back, whatever their timestamps say. So the programmes of a channel stay in sync
// only if all their frames lie on one grid: they begin at multiples of their duration, and leave no place empty.

// frameDurations are those that audio codecs have, in ticks of their usual time scales.
var frameDurations = []int64{1024, 1536, 1152, 2048, 960, 1920, 2880}

// maxPadding is the longest hole at the start or end of a programme that gets silence.
const maxPadding = 250 * time.Millisecond

// A grid says where the frames of an audio track lie, in its ticks.
type grid struct {
	each  int64 // the duration of a frame
	phase int64 // a decode time at which one begins, before the track is moved
}

// nearest returns the multiple of the duration that is nearest to a time.
func (g grid) nearest(t int64) int64 { return (t + g.each/2) / g.each * g.each }

// readGrids finds the grid of each audio track in the head of its first segment. A track with odd frames gets none.
func (x *Retimer) readGrids(head []byte) {
	x.grids = map[uint32]grid{}
	left := maxSamples
	lacksGrid := func(t Track) bool { return t.Kind == Audio && x.grids[t.ID].each == 0 }
	boxes(head, "moof", func(_, body []byte) {
		if !slices.ContainsFunc(x.init.Tracks, lacksGrid) {
			return
		}
		var p piece
		x.readSamples(&p, body, nil, &left) // the head may end within the media, which are not needed
		for _, t := range p.tracks {
			track := x.init.Track(t.id)
			if g, ok := gridOf(t.samples, x.scales[t.id]); ok && track != nil && lacksGrid(*track) {
				x.grids[t.id] = g
			}
		}
	})
}

// gridOf passes over the first and the last frame, which muxers stretch and cut. Matroska rounds the times of the others.
func gridOf(frames []mp4.FullSample, scale uint32) (g grid, ok bool) {
	if len(frames) < 3 {
		return g, false
	}
	g.phase = int64(frames[1].DecodeTime)
	mean := (int64(frames[len(frames)-1].DecodeTime) - g.phase) / int64(len(frames)-2)
	tolerance := mean / 30
	if scale == 90000 { // in which frames at 44.1 kHz last no whole number of ticks
		tolerance = 1
	}
	i := slices.IndexFunc(frameDurations, func(d int64) bool { return max(mean-d, d-mean) <= tolerance })
	if i < 0 {
		return g, false
	}
	g.each = frameDurations[i]
	return g, true
}

// MoveOnGrid is [Retimer.Move], and also shifts audio by up to half a frame onto the channel's grid.
func (x *Retimer) MoveOnGrid(segment []byte, by time.Duration) []byte {
	segment = x.Move(segment, by)
	decodeTimes(segment, func(id uint32, field []byte) {
		if g, ok := x.grids[id]; ok {
			at := g.phase + movedTicks(by+x.edits[id], int64(x.scales[id]))
			be.PutUint64(field, be.Uint64(field)+uint64(g.nearest(at)-at))
		}
	})
	return segment
}

// An Airtime is where a programme lies on a channel, for one of its segments.
type Airtime struct {
	From, To    time.Duration // media times
	First, Last bool          // the segment is that of the programme
	// Silence returns a silent frame for a track that has such a frame; nil: there is none.
	Silence func(track uint32, like []byte) []byte
}

// TrimOnGrid is [Retimer.Trim] for what [Retimer.MoveOnGrid] returns. The audio fills exactly the places of the grid
// between the two times, with silence where the programme's begins late or ends early.
func (x *Retimer) TrimOnGrid(segment []byte, a Airtime) []byte {
	return x.trim(segment, a.To, func(id uint32, runs []audioRun) {
		g, ok := x.grids[id]
		if !ok {
			x.trimAudio(id, runs, a.From, a.To)
			return
		}
		scale := x.scales[id]
		from, to := g.nearest(ticksOf(a.From, scale)), g.nearest(ticksOf(a.To, scale))
		if a.First {
			g.restoreFirst(runs[0])
		}
		if a.Last {
			g.restoreLast(runs[len(runs)-1])
		}
		runs = x.trimAudio(id, runs, durationOf(from, scale), durationOf(to, scale))
		if len(runs) == 0 {
			return
		}
		silence, most := a.Silence(id, runs[0].samples[0].Data), ticksOf(maxPadding, scale)
		if a.First {
			g.padBefore(runs[0], from, most, silence)
		}
		if a.Last {
			g.padAfter(runs[len(runs)-1], to, most, silence)
		}
	})
}

// restoreFirst gives a programme's first frame the duration that it has when it is decoded.
func (g grid) restoreFirst(r audioRun) {
	if s := &r.samples[0]; int64(s.Dur) != g.each {
		s.DecodeTime += uint64(int64(s.Dur) - g.each)
		s.Dur = uint32(g.each)
		r.in.changed = true
	}
}

// restoreLast does so for its last frame.
func (g grid) restoreLast(r audioRun) {
	if s := &r.samples[len(r.samples)-1]; int64(s.Dur) != g.each {
		s.Dur = uint32(g.each)
		r.in.changed = true
	}
}

// padBefore fills the places from a time up to the run's first frame.
func (g grid) padBefore(r audioRun, from, most int64, silence []byte) {
	start := int64(r.samples[0].DecodeTime)
	if length := g.nearest(start) - from; length > 0 && length <= most && silence != nil {
		r.samples = slices.Insert(r.samples, 0, g.silentFrames(start-length, length, silence)...)
		r.in.changed = true
	}
}

// padAfter fills the places from the run's last frame up to a time.
func (g grid) padAfter(r audioRun, to, most int64, silence []byte) {
	end := int64(r.samples[len(r.samples)-1].DecodeTime) + g.each
	if length := to - g.nearest(end); length > 0 && length <= most && silence != nil {
		r.samples = append(r.samples, g.silentFrames(end, length, silence)...)
		r.in.changed = true
	}
}

func (g grid) silentFrames(start, length int64, silence []byte) (all []mp4.FullSample) {
	sample := mp4.Sample{Flags: mp4.SyncSampleFlags, Dur: uint32(g.each), Size: uint32(len(silence))}
	for at := start; at < start+length; at += g.each {
		all = append(all, mp4.FullSample{Sample: sample, DecodeTime: uint64(at), Data: silence})
	}
	return all
}
