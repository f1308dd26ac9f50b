package trial

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"time"

	"github.com/Eyevinn/mp4ff/mp4"
)

// A frame says when the camera took it and who encoded it, in 8 by 4 black or white squares: 24
// bits count the frames since the trial began, and 8 tell one FFmpeg process from another.
type picture uint32

const (
	frame                       = 40 * time.Millisecond
	pictureWidth, pictureHeight = 64, 32
	squares                     = 32
	// readSquares is FFmpeg's filter that leaves one byte of each square.
	readSquares = "scale=8:4:flags=area,format=gray"
)

func (p picture) taken() time.Duration { return time.Duration(p>>8) * frame }
func (p picture) encoder() uint8       { return uint8(p) }

func (p picture) String() string {
	return fmt.Sprintf("the picture of %.2f s from FFmpeg %d", p.taken().Seconds(), p.encoder())
}

func (p picture) paint() []byte {
	grey := make([]byte, pictureWidth*pictureHeight)
	for i := range grey {
		if p>>(i/pictureWidth/8*8+i%pictureWidth/8)&1 == 1 {
			grey[i] = 255
		}
	}
	return grey
}

func readPicture(grey []byte) (p picture) {
	for i := range squares {
		p |= picture(grey[i]>>7) << i
	}
	return p
}

// film writes each frame when its time has come, until the encoder is gone. An encoder that was
// held up gets all that it has missed, as from a buffer in the network.
func film(to io.Writer, began time.Time, encoder uint8) {
	for n := time.Since(began) / frame; ; n++ {
		time.Sleep(time.Until(began.Add(n * frame)))
		if _, err := to.Write((picture(n)<<8 | picture(encoder)).paint()); err != nil {
			return
		}
	}
}

// A reel is what a segment holds.
type reel struct {
	tracks   map[uint32]stretch
	h264     []byte // from the first key frame on, with its parameter sets
	keyless  bool   // it does not begin with a key frame
	frames   int
	chunks   [2]uint32 // sequence numbers of its first and last fragment
	pictures []picture // filled in by develop
}

// A stretch is the decode times of a track in a segment.
type stretch struct{ from, to time.Duration }

// unwind reads a segment of fragmented MP4.
func unwind(init, segment []byte) (*reel, error) {
	f, err := mp4.DecodeFile(io.MultiReader(bytes.NewReader(init), bytes.NewReader(segment)))
	if err != nil {
		return nil, err
	}
	if f.Init == nil || f.Init.Moov.Mvex == nil {
		return nil, fmt.Errorf("%d bytes are no init segment", len(init))
	}
	r := &reel{tracks: map[uint32]stretch{}}
	for _, s := range f.Segments {
		for _, fragment := range s.Fragments {
			n := fragment.Moof.Mfhd.SequenceNumber
			r.chunks = [2]uint32{cmp.Or(r.chunks[0], n), n}
		}
	}
	for _, track := range f.Init.Moov.Traks {
		trex, _ := f.Init.Moov.Mvex.GetTrex(track.Tkhd.TrackID)
		var samples []mp4.FullSample
		for _, s := range f.Segments {
			for _, fragment := range s.Fragments {
				more, err := fragment.GetFullSamples(trex)
				if err != nil {
					return nil, err
				}
				samples = append(samples, more...)
			}
		}
		if len(samples) == 0 {
			continue
		}
		at := func(ticks uint64) time.Duration {
			return time.Duration(float64(ticks) / float64(track.Mdia.Mdhd.Timescale) * float64(time.Second))
		}
		last := samples[len(samples)-1]
		r.tracks[track.Tkhd.TrackID] = stretch{at(samples[0].DecodeTime), at(last.DecodeTime + uint64(last.Dur))}
		if video := track.Mdia.Minf.Stbl.Stsd.AvcX; video != nil {
			r.keyless = !samples[0].IsSync()
			if key := slices.IndexFunc(samples, func(s mp4.FullSample) bool { return s.IsSync() }); key >= 0 {
				r.h264, r.frames = annexB(video.AvcC, samples[key:]), len(samples)-key
			}
		}
	}
	return r, nil
}

// countsAnew reports whether the fragments of the next segment are numbered by another muxer than those of r. FFmpeg
// begins one for an origin that it had lost, or drops packets for it. Two origins then get the same frames under
// different numbers.
func (r *reel) countsAnew(next *reel, step time.Duration) bool {
	each := time.Duration(r.frames) * frame / time.Duration(r.chunks[1]-r.chunks[0]+1)
	off := int64(next.chunks[0]) - int64(r.chunks[1]) - 1 - int64(step/max(frame, each))
	return off < -2 || off > 2 || step == 0 && off != 0 // without a step the count is exact
}

func annexB(config *mp4.AvcCBox, samples []mp4.FullSample) (stream []byte) {
	unit := func(nal []byte) { stream = append(append(stream, 0, 0, 0, 1), nal...) }
	unit(config.SPSnalus[0])
	unit(config.PPSnalus[0])
	for _, s := range samples {
		for p := s.Data; len(p) > 4; {
			end := min(len(p), 4+int(p[1])<<16+int(p[2])<<8+int(p[3]))
			unit(p[4:end])
			p = p[end:]
		}
	}
	return stream
}

// develop has one FFmpeg decode the frames of all reels.
func develop(reels []*reel) error {
	var stream, said bytes.Buffer
	frames := 0
	for _, r := range reels {
		stream.Write(r.h264)
		frames += r.frames
	}
	if frames == 0 {
		return nil
	}
	cmd := exec.Command("ffmpeg", "-v", "error", "-threads", "1", "-f", "h264", "-i", "-", "-vf", readSquares, "-fps_mode", "passthrough", "-f", "rawvideo", "-")
	cmd.Stdin, cmd.Stderr = &stream, &said
	grey, err := cmd.Output()
	if err != nil || len(grey) != frames*squares {
		return fmt.Errorf("%d pictures of %d could be decoded: %v: %.500s", len(grey)/squares, frames, err, said.Bytes())
	}
	for _, r := range reels {
		for range r.frames {
			r.pictures, grey = append(r.pictures, readPicture(grey)), grey[squares:]
		}
	}
	return nil
}
