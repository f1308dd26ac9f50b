package restream

import "weir/internal/format/audio"

// silentConfig is the AudioSpecificConfig of the silence (ISO 14496-3 1.6.2.1): AAC-LC, 48 kHz, stereo.
const silentConfig = "\x11\x90"

// silentFrame is the duration of one of its frames.
const silentFrame = 1024 * second / 48000

// withSilence adds silent audio to the tags of a chunk that has only video. YouTube shows no stream that lacks audio.
func (r *rtmp) withSilence(video []tag) []tag {
	tags, frame := video, audio.SilentStereo()
	for _, t := range video {
		if gap := t.dts - r.audioEnd; r.audioEnd == 0 || max(gap, -gap) > 2*second { // an outage is not filled
			r.audioEnd = t.dts
		}
		for ; r.audioEnd <= t.dts; r.audioEnd += silentFrame {
			tags = append(tags, audioTag(framePacket, r.audioEnd, frame))
		}
	}
	return tags
}
