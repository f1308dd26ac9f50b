package cmaf

import (
	"bytes"

	"github.com/Eyevinn/mp4ff/mp4"
)

// WriteTextInit returns the init segment of a track of WebVTT (ISO/IEC 14496-30) with the ID 1.
func WriteTextInit(timescale uint32) ([]byte, error) {
	segment, entry := emptyInit(), mp4.NewWvttBox()
	entry.AddChild(&mp4.VttCBox{Config: "WEBVTT"})
	segment.AddEmptyTrack(timescale, Text, "und").Mdia.Minf.Stbl.Stsd.AddChild(entry)
	var out bytes.Buffer
	err := segment.Encode(&out)
	return out.Bytes(), err
}

// TTML is the namespace of that format.
const TTML = "http://www.w3.org/ns/ttml"

// WriteTTMLInit is [WriteTextInit] for a track of TTML, each of whose samples is a document.
func WriteTTMLInit(timescale uint32) ([]byte, error) {
	segment := emptyInit()
	segment.AddEmptyTrack(timescale, "subtitle", "und").Mdia.Minf.Stbl.Stsd.AddChild(mp4.NewStppBox(TTML, "", ""))
	var out bytes.Buffer
	err := segment.Encode(&out)
	return out.Bytes(), err
}

// WriteCue adds a cue to a sample of a track of WebVTT. A sample has all cues that are shown during it.
func WriteCue(sample *bytes.Buffer, id, settings, text string) error {
	cue := &mp4.VttcBox{}
	if id != "" {
		cue.AddChild(&mp4.IdenBox{CueID: id})
	}
	if settings != "" {
		cue.AddChild(&mp4.SttgBox{Settings: settings})
	}
	cue.AddChild(&mp4.PaylBox{CueText: text})
	return cue.Encode(sample)
}

// WriteNoCue writes the sample for a time without cues.
func WriteNoCue(sample *bytes.Buffer) error { return (&mp4.VtteBox{}).Encode(sample) }
