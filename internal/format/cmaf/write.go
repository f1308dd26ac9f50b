package cmaf

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/Eyevinn/mp4ff/bits"
	"github.com/Eyevinn/mp4ff/mp4"
)

// An Entry describes a track for [WriteInit].
type Entry struct {
	Name      string // of the sample entry: avc1, hvc1, mp4v, mp4a, ac-3 or ec-3
	Language  string // ISO 639-2; "": not known
	Timescale uint32 // of audio: its sample rate

	// Of video.
	Parameters    Parameters
	VPS, SPS, PPS [][]byte

	Channels int
	Object   byte   // objectTypeIndication of mp4v and mp4a
	Config   []byte // their DecoderSpecificInfo, or the content of dac3 or dec3
}

// emptyInit returns an init segment without tracks. Its brands are ours and not the library's, since other bytes would
// look like another format to the players of a channel that goes on through an upgrade.
func emptyInit() *mp4.InitSegment {
	segment := mp4.NewMP4Init()
	segment.AddChild(mp4.NewFtyp("cmfc", 0, []string{"dash", "iso6"}))
	segment.AddChild(mp4.CreateEmptyInit().Moov)
	return segment
}

// WriteInit returns an init segment whose tracks have the IDs 1, 2 and so on.
func WriteInit(entries []Entry) (init []byte, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the parser of parameter sets panicked: %v", r)
		}
	}()
	segment := emptyInit()
	for i := range entries {
		e := &entries[i]
		if e.Channels > 0 {
			err = e.describeAudio(segment.AddEmptyTrack(e.Timescale, Audio, cmp.Or(e.Language, "und")))
		} else {
			err = e.describeVideo(segment.AddEmptyTrack(e.Timescale, Video, "und"))
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.Name, err)
		}
	}
	var out bytes.Buffer
	err = segment.Encode(&out)
	return out.Bytes(), err
}

func (e *Entry) describeVideo(trak *mp4.TrakBox) (err error) {
	p, stsd := &e.Parameters, trak.Mdia.Minf.Stbl.Stsd
	switch e.Name {
	case "avc1":
		err = trak.SetAVCDescriptor(e.Name, e.SPS, e.PPS, true)
	case "hvc1":
		err = trak.SetHEVCDescriptor(e.Name, e.VPS, e.SPS, e.PPS, nil, true)
	default:
		const visual = 4<<2 | 1 // streamType
		esds := e.esds()
		esds.DecConfigDescriptor.StreamType = visual
		stsd.AddChild(mp4.CreateVisualSampleEntryBox(e.Name, uint16(p.Width), uint16(p.Height), esds))
	}
	if err != nil {
		return err
	}
	entry, width := stsd.Children[0].(*mp4.VisualSampleEntryBox), uint64(p.Width)<<16
	if p.PixelWidth > 0 && p.PixelHeight > 0 {
		entry.AddChild(&mp4.PaspBox{HSpacing: p.PixelWidth, VSpacing: p.PixelHeight})
		width = width * uint64(p.PixelWidth) / uint64(p.PixelHeight)
	}
	if p.Transfer == transferHLG { // which a broadcast may declare in a message only
		const bt2020 = 9
		entry.AddChild(&mp4.ColrBox{ColorType: "nclx", ColorPrimaries: bt2020, TransferCharacteristics: uint16(p.Transfer), MatrixCoefficients: bt2020})
	}
	trak.Tkhd.Width, trak.Tkhd.Height = mp4.Fixed32(width), mp4.Fixed32(p.Height<<16)
	return nil
}

func (e *Entry) describeAudio(trak *mp4.TrakBox) (err error) {
	var config mp4.Box = e.esds()
	if name := map[string]string{"ac-3": "dac3", "ec-3": "dec3"}[e.Name]; name != "" {
		if config, err = decodeConfig(box{name: name, body: e.Config}); err != nil {
			return err
		}
	}
	rate := uint16(e.Timescale)
	if e.Timescale > 1<<16-1 { // decoders go by the configuration
		rate = 0
	}
	trak.Mdia.Minf.Stbl.Stsd.AddChild(mp4.CreateAudioSampleEntryBox(e.Name, uint16(e.Channels), 16, rate, config))
	return nil
}

func (e *Entry) esds() *mp4.EsdsBox {
	esds := mp4.CreateEsdsBox(e.Config)
	esds.DecConfigDescriptor.ObjectType = e.Object
	if len(e.Config) == 0 {
		esds.DecConfigDescriptor.DecSpecificInfo = nil
	}
	return esds
}

// A Frame is a sample for [WriteFragment], with times in its track's timescale.
type Frame struct {
	Duration, Size uint32
	Delay          int32 // from its decode time to its presentation
	Key            bool
}

// WriteFragment returns a moof and an mdat of frames whose bytes are media. start is the first one's decode time.
func WriteFragment(track uint32, start uint64, frames []Frame, media []byte) ([]byte, error) {
	f, err := mp4.CreateFragment(1, track)
	if err != nil || len(frames) == 0 {
		return nil, errors.Join(errors.New("a fragment needs frames"), err)
	}
	samples := make([]mp4.Sample, len(frames))
	for i, x := range frames {
		samples[i] = mp4.Sample{Flags: mp4.NonSyncSampleFlags, Dur: x.Duration, Size: x.Size, CompositionTimeOffset: x.Delay}
		if x.Key {
			samples[i].Flags = mp4.SyncSampleFlags
		}
	}
	f.AddSamples(samples, start)
	f.Moof.Traf.Tfdt.Version = 1 // so that a later time fits in its place
	if err := f.Moof.Traf.OptimizeTfhdTrun(); err != nil {
		return nil, err
	}
	head := bits.NewFixedSliceWriter(int(f.Moof.Size() + f.Mdat.HeaderSize()))
	if err := f.EncodeSW(head); err != nil {
		return nil, err
	}
	return bytes.Join([][]byte{head.Bytes(), media}, nil), nil // which does not clear the memory first
}
