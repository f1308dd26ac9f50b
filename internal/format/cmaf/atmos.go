package cmaf

import (
	"bytes"
	"errors"
	"strconv"

	"github.com/Eyevinn/mp4ff/mp4"
)

// Objects returns how many objects the Dolby Atmos of an MP4 track has at most; 0: it has none.
func (t *Track) Objects() int {
	_, body, ok := bytes.Cut(t.Config, []byte("dec3"))
	if !ok {
		return 0
	}
	decoded, _ := decodeConfig(box{name: "dec3", body: body}) // one that cannot be read says nothing
	if c, ok := decoded.(*mp4.Dec3Box); ok {
		return int(c.JOCComplexity) // complexity_index_type_a (ETSI TS 103 420 C.3.1)
	}
	return 0
}

// ChannelsAttribute returns the CHANNELS of an audio track (HLSbis 4.4.6.1): the number of its channels, or that of its
// objects and JOC for Dolby Atmos.
func (t *Track) ChannelsAttribute() string {
	if n := t.Objects(); n > 0 {
		return strconv.Itoa(n) + "/JOC"
	}
	return strconv.Itoa(t.Channels)
}

// WithObjects returns an init segment with one track of E-AC-3, which now declares Atmos with so many objects.
func WithObjects(init []byte, objects int) ([]byte, error) {
	f, err := mp4.DecodeFile(bytes.NewReader(init))
	if err != nil {
		return nil, err
	}
	if f.Init == nil || f.Init.Moov.Trak == nil {
		return nil, errors.New("it is no init segment")
	}
	entry := f.Init.Moov.Trak.Mdia.Minf.Stbl.Stsd.EC3
	if entry == nil || entry.Dec3 == nil {
		return nil, errors.New("its track is not E-AC-3")
	}
	entry.Dec3.JOCComplexity, entry.Dec3.Reserved = byte(objects), nil
	var out bytes.Buffer
	err = f.Init.Encode(&out)
	return out.Bytes(), err
}
