package cmaf

import (
	"bytes"
	"fmt"

	"github.com/Eyevinn/mp4ff/avc"
	"github.com/Eyevinn/mp4ff/hevc"
)

// DecoderRecord returns the content of avcC or hvcC (ISO 14496-15) for an entry of video, and fills in its Parameters.
// The entry has at least one SPS.
func (e *Entry) DecoderRecord() (record []byte, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the parser of parameter sets panicked: %v", r)
		}
	}()
	var out bytes.Buffer
	if e.Name == "hvc1" {
		var r hevc.DecConfRec
		if e.Parameters, err = ParametersH265(e.SPS[0]); err != nil {
			return nil, err
		} else if r, err = hevc.CreateHEVCDecConfRec(e.VPS, e.SPS, e.PPS, false, false, false, true); err == nil {
			err = r.Encode(&out)
		}
		return out.Bytes(), err
	}
	var r *avc.DecConfRec
	if e.Parameters, err = ParametersH264(e.SPS[0]); err != nil {
		return nil, err
	} else if r, err = avc.CreateAVCDecConfRec(e.SPS, e.PPS, true); err == nil {
		err = r.Encode(&out)
	}
	return out.Bytes(), err
}
