package cmaf

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/Eyevinn/mp4ff/mp4"
)

// A piece is a fragment that is being trimmed, or another box of its segment.
type piece struct {
	raw     []byte
	number  uint32 // of the fragment
	tracks  []pieceTrack
	changed bool
}

type pieceTrack struct {
	id      uint32
	samples []mp4.FullSample
}

// Trim returns a moved segment with only what plays between two media times, so that another programme can follow without
// a discontinuity. Audio is cut at the nearest frame. Video is cut only at its end, and its last frame lasts until then.
// A segment that cannot be read, or of which nothing would be left, stays as it is.
func (x *Retimer) Trim(segment []byte, from, to time.Duration) []byte {
	return x.trim(segment, to, func(id uint32, runs []audioRun) { x.trimAudio(id, runs, from, to) })
}

// trim cuts the video at a time, and calls fit for each audio track that has frames.
func (x *Retimer) trim(segment []byte, to time.Duration, fit func(id uint32, runs []audioRun)) []byte {
	pieces, ok := x.pieces(segment)
	if !ok {
		return segment
	}
	x.trimVideo(pieces, to)
	for _, t := range x.init.Tracks {
		if runs := runsOf(pieces, t.ID); t.Kind == Audio && len(runs) > 0 {
			fit(t.ID, runs)
		}
	}
	if !slices.ContainsFunc(pieces, func(p *piece) bool { return p.changed }) || !slices.ContainsFunc(pieces, (*piece).hasSamples) {
		return segment
	}
	out := bytes.NewBuffer(make([]byte, 0, len(segment)))
	for _, p := range pieces {
		if p.write(out) != nil {
			return segment
		}
	}
	return out.Bytes()
}

// pieces takes a segment apart. It reports false if a fragment is not laid out as CMAF requires.
func (x *Retimer) pieces(segment []byte) (all []*piece, ok bool) {
	ok, left := true, maxSamples
	boxes(segment, "", func(whole, body []byte) {
		at := offsetIn(segment, whole)
		switch name := string(whole[4:8]); {
		case name == "moof":
			p := &piece{raw: whole}
			ok = ok && x.readSamples(p, body, segment[at:], &left)
			all = append(all, p)
		case name == "mdat" && len(all) > 0:
			p := all[len(all)-1]
			p.raw = segment[offsetIn(segment, p.raw) : at+len(whole)]
		default:
			all = append(all, &piece{raw: whole})
		}
	})
	return all, ok
}

// readSamples reads those of a moof, whose data offsets count in media. left is how many more the segment may have.
// If media lacks some of their bytes, it reports false, and p has their times all the same.
func (x *Retimer) readSamples(p *piece, body, media []byte, left *int) bool {
	shares, err := parseMoof(body, 0) // which bounds the runs before mp4ff allocates for them
	for _, s := range shares {
		*left -= s.samples
	}
	if err != nil || *left < 0 {
		return false
	}
	decoded, _ := decodeConfig(box{"moof", body}) // with an error it is no moof
	moof, ok := decoded.(*mp4.MoofBox)
	if !ok || moof.Mfhd == nil {
		return false
	}
	p.number = moof.Mfhd.SequenceNumber
	whole := true
	for i, traf := range moof.Trafs {
		if traf.Tfhd == nil || traf.Tfdt == nil || traf.Tfhd.HasBaseDataOffset() || i > 0 && !traf.Tfhd.DefaultBaseIfMoof() {
			return false
		}
		t, at := pieceTrack{id: traf.Tfhd.TrackID}, traf.Tfdt.BaseMediaDecodeTime()
		for _, run := range traf.Truns {
			run.AddSampleDefaultValues(traf.Tfhd, x.trex(t.id))
			data := fields{p: media}
			data.skip(int(run.DataOffset))
			for _, s := range run.Samples {
				t.samples = append(t.samples, mp4.FullSample{Sample: s, DecodeTime: at, Data: data.take(int(s.Size))})
				at += uint64(s.Dur)
			}
			whole = whole && !data.bad && run.HasDataOffset()
		}
		p.tracks = append(p.tracks, t)
	}
	return whole
}

// trex returns the defaults of a track as the moved init segment has them.
func (x *Retimer) trex(id uint32) *mp4.TrexBox {
	d := x.init.defaultsOf(id)
	if id == x.video {
		d.duration = uint32(x.rescaled(uint64(d.duration)))
	}
	return &mp4.TrexBox{DefaultSampleDuration: d.duration, DefaultSampleSize: d.size, DefaultSampleFlags: d.flags}
}

// trimVideo drops the first frame that is shown too late, and all that are decoded after it, since they may refer to it.
func (x *Retimer) trimVideo(pieces []*piece, to time.Duration) {
	const rounding = 2 * time.Millisecond // of the durations in a playlist
	var last *mp4.FullSample
	var lastIn *piece
	shown := func(s *mp4.FullSample) time.Duration {
		return durationOf(int64(s.DecodeTime)+int64(s.CompositionTimeOffset), videoScale)
	}
	cut := false
	for _, p := range pieces {
		for i := range p.tracks {
			t := &p.tracks[i]
			for j := 0; t.id == x.video && j < len(t.samples); j++ {
				cut = cut || last != nil && shown(&t.samples[j]) > to-rounding
				if cut {
					t.samples, p.changed = t.samples[:j], true
					break
				}
				last, lastIn = &t.samples[j], p
			}
		}
	}
	if last != nil && (cut || shown(last)+durationOf(int64(last.Dur), videoScale) > to+rounding) {
		last.Dur, lastIn.changed = uint32(max(1, (to-shown(last)).Seconds()*videoScale)), true
	}
}

// An audioRun is the frames that a fragment has of one track, at least one.
type audioRun struct {
	*pieceTrack
	in *piece
}

func runsOf(pieces []*piece, id uint32) (runs []audioRun) {
	for _, p := range pieces {
		for i := range p.tracks {
			if t := &p.tracks[i]; t.id == id && len(t.samples) > 0 {
				runs = append(runs, audioRun{t, p})
			}
		}
	}
	return runs
}

// trimAudio drops the frames that lie mostly outside the two times, and returns the runs that are left.
func (x *Retimer) trimAudio(id uint32, runs []audioRun, from, to time.Duration) (left []audioRun) {
	for _, r := range runs {
		had := len(r.samples)
		r.samples = slices.DeleteFunc(r.samples, func(s mp4.FullSample) bool {
			middle := durationOf(int64(s.DecodeTime)+int64(s.Dur/2), x.scales[id])
			return middle < from || middle >= to
		})
		r.in.changed = r.in.changed || len(r.samples) < had
		if len(r.samples) > 0 {
			left = append(left, r)
		}
	}
	return left
}

func (p *piece) hasSamples() bool {
	return slices.ContainsFunc(p.tracks, func(t pieceTrack) bool { return len(t.samples) > 0 })
}

// write writes the piece, unless it is a fragment that has lost all its samples.
func (p *piece) write(out *bytes.Buffer) error {
	if !p.changed {
		out.Write(p.raw)
		return nil
	}
	if !p.hasSamples() {
		return nil
	}
	var ids []uint32
	for _, t := range p.tracks {
		if len(t.samples) > 0 && !slices.Contains(ids, t.id) {
			ids = append(ids, t.id)
		}
	}
	f, err := mp4.CreateMultiTrackFragment(p.number, ids)
	if err != nil {
		return err
	}
	for _, t := range p.tracks {
		for _, s := range t.samples {
			err = cmp.Or(err, f.AddFullSampleToTrack(s, t.id))
		}
	}
	return cmp.Or(err, f.Encode(out))
}
