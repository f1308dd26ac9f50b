package cmaf

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/Eyevinn/mp4ff/mp4"
)

// FirstSample returns the first sample of a segment with one track, and its bytes.
func FirstSample(segment []byte, init *Init) (Frame, []byte, error) {
	moof := firstBox(segment, "moof")
	var head *mp4.TfhdBox
	var run *mp4.TrunBox
	for _, name := range []string{"tfhd", "trun"} {
		inside(moof, []string{"moof", "traf", name}, func(body []byte) {
			switch decoded, err := decodeConfig(box{name: name, body: body}); b := decoded.(type) {
			case *mp4.TfhdBox:
				if err == nil && head == nil {
					head = b
				}
			case *mp4.TrunBox:
				if err == nil && run == nil {
					run = b
				}
			}
		})
	}
	if head == nil || run == nil || len(run.Samples) == 0 || head.HasBaseDataOffset() || !run.HasDataOffset() {
		return Frame{}, nil, errors.New("the segment does not begin with a sample")
	}
	d := init.defaultsOf(head.TrackID)
	run.AddSampleDefaultValues(head, &mp4.TrexBox{DefaultSampleDuration: d.duration, DefaultSampleSize: d.size, DefaultSampleFlags: d.flags})
	s := run.Samples[0]
	begin := int64(offsetIn(segment, moof)) + int64(run.DataOffset)
	if begin < 0 || begin+int64(s.Size) > int64(len(segment)) {
		return Frame{}, nil, errCut
	}
	return Frame{Duration: s.Dur, Size: s.Size, Delay: s.CompositionTimeOffset, Key: s.Flags&nonSync == 0}, segment[begin : begin+int64(s.Size)], nil
}

// ChannelConfiguration returns that of AAC (ISO 14496-3 1.6.2.1), which says what elements its frames have.
func (e *Elementary) ChannelConfiguration() int {
	r := bitReader{p: e.config}
	r.bits(5 + 4) // the object type and the sample rate
	return int(r.bits(4))
}

// CopyShifted copies whole fragments, and adds to their decode times as [Shift] does.
func CopyShifted(to io.Writer, from io.Reader, by int64) error {
	for {
		head := make([]byte, 8)
		if _, err := io.ReadFull(from, head); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		name, rest := string(head[4:]), int64(binary.BigEndian.Uint32(head))-8
		if rest < 0 || name == "moof" && rest > maxMoof {
			return fmt.Errorf("box %q of %d bytes", name, rest+8)
		}
		if name == "moof" {
			head, rest = append(head, make([]byte, rest)...), 0
			if _, err := io.ReadFull(from, head[8:]); err != nil {
				return err
			}
			if err := Shift(head, by); err != nil {
				return err
			}
		}
		if _, err := to.Write(head); err != nil {
			return err
		}
		if _, err := io.CopyN(to, from, rest); err != nil {
			return err
		}
	}
}
