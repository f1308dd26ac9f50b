package hlsinput

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"weir/internal/audio"
	"weir/internal/cmaf"
	"weir/internal/mpegts"
)

const (
	second    = 90000 // ticks
	clockMask = 1<<33 - 1
	mediaPID  = 0x100 // of the first stream of a segment that has no PIDs
	maxUnits  = 1 << 18
)

// A unit is a unit with the streams of its playlist, which are shared and never change.
type unit struct {
	mpegts.Unit
	streams *[]mpegts.Stream
}

// A batch is the units of a segment.
type batch struct {
	units      []unit
	number     uint64
	begin, end time.Duration // from the start, by the playlist
	err        error         // why no more follow; the units are then the rest of the segment before
}

// A track turns the segments of a playlist into units, a segment ahead of their reader.
type track struct {
	batches chan batch

	// The goroutine of fetch owns the others.
	follower *follower
	demuxer  *mpegts.Demuxer
	mapped   *[]mpegts.Stream // those of the demuxer
	units    []unit
	packed   int64 // where the last segment of packed audio ended
}

func newTrack(f *follower, health *mpegts.Health) *track {
	t := &track{follower: f, batches: make(chan batch)}
	t.demuxer = mpegts.NewDemuxer(t, mpegts.DemuxerOptions{Health: health})
	return t
}

// fetch sends batches until one has an error.
func (t *track) fetch(ctx context.Context) {
	read := t.follower.persist
	if t.follower.leads {
		read = t.follower.read
	}
	for b := (batch{}); b.err == nil; {
		b.err = read(ctx, func(g *segment) error {
			b.number, b.begin, b.end = g.number, g.offset, g.offset+g.duration
			return t.demux(g)
		})
		if b.err != nil {
			t.demuxer.Flush()
		}
		b.units, t.units = t.units, nil
		select {
		case t.batches <- b:
		case <-ctx.Done():
			return
		}
	}
}

func (t *track) receive(ctx context.Context) batch {
	select {
	case b := <-t.batches:
		return b
	case <-ctx.Done():
		return batch{err: context.Cause(ctx)}
	}
}

// Streams takes the streams from the demuxer.
func (t *track) Streams(list []mpegts.Stream) { t.mapped = &list }

// Unit takes a unit from the demuxer.
func (t *track) Unit(u *mpegts.Unit) {
	if len(t.units) < maxUnits {
		t.units = append(t.units, unit{*u, t.mapped})
		t.units[len(t.units)-1].Data = bytes.Clone(u.Data)
	}
}

// demux reads a segment by its content: names and media types may be anything.
func (t *track) demux(g *segment) error {
	if g.discontinuity {
		t.demuxer.Flush()
	}
	if packets := transportStream(g.data); packets != nil {
		t.demuxer.Restart()
		t.demuxer.Write(g.init, time.Now())
		t.demuxer.Restart()
		t.demuxer.Write(packets, time.Now())
		return t.demuxer.Problem()
	}
	if isMP4(g.data) {
		return ErrUnsupported
	}
	return t.demuxPacked(g.data)
}

// transportStream returns the packets of a segment; nil: it has none. Some servers put an image before them.
func transportStream(p []byte) []byte {
	const size, syncByte, maxJunk = 188, 0x47, 1 << 20
	if isMP4(p) {
		return nil
	}
	for at := 0; at < maxJunk && at+size <= len(p); at++ {
		n := 0
		for n < 5 && at+(n+1)*size <= len(p) && p[at+n*size] == syncByte {
			n++
		}
		if n == 5 || at == 0 && n*size == len(p) {
			return p[at : len(p)-(len(p)-at)%size]
		}
	}
	return nil
}

func isMP4(p []byte) bool {
	return len(p) >= 8 && slices.Contains([]string{"ftyp", "styp", "moov", "moof", "sidx", "emsg", "prft", "free", "skip", "uuid"}, string(p[4:8]))
}

// demuxPacked reads packed audio (HLSbis 3.1.3). A segment without a timestamp continues the one before.
func (t *track) demuxPacked(p []byte) error {
	g, err := audio.Inspect(int64(len(p)), func(off int64) []byte { return p[off:] })
	switch {
	case g.Sound == cmaf.SoundMissing && err != nil:
		return nil
	case err != nil:
		return errors.New("it is neither MPEG-TS, fragmented MP4 nor packed audio")
	case g.Timed:
		t.packed = ticks(g.Start)
	}
	stream := mpegts.Stream{PID: mediaPID}
	streams, arrived, samples := &[]mpegts.Stream{stream}, time.Now(), int64(0)
	for f, data := range audio.Frames(p) {
		(*streams)[0].Coding = map[audio.Format]mpegts.Coding{audio.ADTS: mpegts.ADTS, audio.MPEG: mpegts.MPEGAudio, audio.Dolby: mpegts.AC3}[f.Format]
		if f.Samples == 0 && samples > 0 { // more channels of the frame before
			last := &t.units[len(t.units)-1]
			last.Data = append(last.Data, data...)
			continue
		}
		at := (t.packed + samples*second/int64(g.Track.SampleRate)) & clockMask
		t.units = append(t.units, unit{mpegts.Unit{PID: mediaPID, PTS: at, DTS: at, Timed: true, Random: true, PCR: -1, Arrived: arrived, Data: data}, streams})
		samples += int64(f.Samples)
	}
	if g.Track.Codec == "ec-3" {
		(*streams)[0].Coding = mpegts.EAC3
	}
	t.packed += ticks(g.Duration)
	return nil
}

func ticks(d time.Duration) int64 { return (int64(d)*9 + 50000) / 100000 }
