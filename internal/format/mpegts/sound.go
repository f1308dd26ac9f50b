package mpegts

import (
	"weir/internal/format/audio"
	"weir/internal/format/cmaf"
)

// An audioTrack is a track that a Scanner checks for silence.
type audioTrack struct {
	pid      uint16
	measured bool // it is unencrypted ADTS, whose frames shrink with silence
	begun    bool // a unit has begun
	meter    audio.Meter
}

// listen takes a packet, which may be of an audio track. Once a track is audible, the Scanner calls it no more:
// for most segments, that is after the first audio packet.
func (s *Scanner) listen(b []byte, pid uint16) {
	for i := range s.audio {
		t := &s.audio[i]
		if t.pid != pid {
			continue
		}
		k, ok := parse(b)
		if !ok {
			return
		}
		if k.start {
			k.payload, _, _ = unit(k.payload)
			t.begun = true
		}
		if t.measured && t.begun {
			t.meter.Write(k.payload)
		}
		s.audible = !t.measured || t.meter.Settled()
		return
	}
}

// audibility returns the highest value of any audio track.
func (s *Scanner) audibility() cmaf.Sound {
	if s.audible {
		return cmaf.SoundPresent
	}
	best := cmaf.SoundUnknown
	for i := range s.audio {
		best = max(best, s.audio[i].meter.Sound())
	}
	return best
}
