package cmaf

// Sound says whether the audio of a segment is missing, silent or audible, as far as that shows without decoding it.
type Sound uint8

// The values of Sound, in rising order: a segment with several audio tracks has the highest of them.
const (
	SoundUnknown Sound = iota // it has no audio track, or its samples cannot be judged
	SoundMissing              // it has an audio track without samples
	SoundSilent               // its samples are too small to hold anything but silence
	SoundPresent
)

// FrameSizes sums up the frames of an audio track, without their transport headers.
type FrameSizes struct {
	Frames, Bytes, Largest uint64
}

// Add counts n frames of size bytes each.
func (s *FrameSizes) Add(n, size uint64) {
	if n > 0 {
		s.merge(FrameSizes{n, n * size, size})
	}
}

func (s *FrameSizes) merge(o FrameSizes) {
	s.Frames, s.Bytes, s.Largest = s.Frames+o.Frames, s.Bytes+o.Bytes, max(s.Largest, o.Largest)
}

// signature is the room for an encoder's name, which FFmpeg writes into a frame of AAC now and then.
const signature = 24

// silentFrame is the most that an AAC frame without spectral data takes. FFmpeg writes 4 bytes for one channel, 6 for two
// and 19 for 5.1, at any bit rate; for a tone at -80 dB it writes at least 26, 35 and 32.
func silentFrame(channels int) uint64 { return 2 + 4*uint64(max(channels, 1)) }

// Audible reports whether one of the frames of AAC is too large for silence, so that no further frame changes what
// AAC returns.
func (s FrameSizes) Audible(channels int) bool { return s.Largest > silentFrame(channels)+signature }

// AAC reports whether frames of AAC are audible. Silence that an encoder pads to a constant bit rate counts as audible.
func (s FrameSizes) AAC(channels int) Sound {
	switch {
	case s.Frames == 0:
		return SoundMissing
	case s.Audible(channels) || s.Bytes > s.Frames*silentFrame(channels):
		return SoundPresent
	}
	return SoundSilent
}

// isAAC reports whether a codec string is that of AAC-LC, or of HE-AAC, which extends it.
func isAAC(codec string) bool {
	return codec == "mp4a.40.2" || codec == "mp4a.40.5" || codec == "mp4a.40.29"
}

// audibility judges the audio tracks of init by the sizes of their samples.
func (o *Outline) audibility(init *Init) Sound {
	if init == nil || len(o.chunks) == 0 || o.full || o.err != nil {
		return SoundUnknown
	}
	best := SoundUnknown
	for i := range init.Tracks {
		if t := &init.Tracks[i]; t.Kind == Audio {
			best = max(best, o.trackAudibility(t, init.defaultsOf(t.ID).size))
		}
	}
	return best
}

// trackAudibility judges one track, whose samples have usual bytes unless their fragment says otherwise.
func (o *Outline) trackAudibility(t *Track, usual uint32) Sound {
	var all FrameSizes
	for i := range o.chunks {
		for j := range o.chunks[i].shares {
			if x := &o.chunks[i].shares[j]; x.track == t.ID {
				all.merge(x.sizes)
				all.Add(uint64(x.samples)-x.sizes.Frames, uint64(usual))
			}
		}
	}
	if all.Frames > 0 && (t.Protected || !isAAC(t.Codec)) {
		return SoundPresent
	}
	return all.AAC(t.Channels)
}
