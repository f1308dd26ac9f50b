package cmaf

import (
	"bytes"

	"github.com/Eyevinn/mp4ff/mp4"
)

// Picture returns what the first sequence parameter set of an MP4 track of H.264 or H.265 says; zero for any other.
func (t *Track) Picture() (is Parameters) {
	if _, record, ok := bytes.Cut(t.Config, []byte("avcC")); ok {
		f := fields{p: record}
		f.skip(6)                                    // up to the first set: ISO 14496-15 5.3.3.1
		is, _ = ParametersH264(f.take(int(f.u16()))) // one that cannot be read says nothing
	} else if _, record, ok := bytes.Cut(t.Config, []byte("hvcC")); ok {
		f := fields{p: record}
		f.skip(23) // up to the arrays: 8.3.3.1
		for len(f.p) > 0 && !f.bad {
			head := f.take(1)
			for n := f.u16(); n > 0 && !f.bad; n-- {
				if nal := f.take(int(f.u16())); head[0]&0x3f == 33 {
					is, _ = ParametersH265(nal)
					return is
				}
			}
		}
	}
	return is
}

// ChannelMap returns the loudspeakers of an MP4 track of E-AC-3, as the bits of ETSI TS 102 366 table E.1.4; 0 for any other.
func (t *Track) ChannelMap() (speakers uint16) {
	if _, body, ok := bytes.Cut(t.Config, []byte("dec3")); ok {
		decoded, _ := decodeConfig(box{name: "dec3", body: body}) // one that cannot be read says nothing
		if c, ok := decoded.(*mp4.Dec3Box); ok && len(c.EC3Subs) > 0 {
			_, speakers = c.ChannelInfo()
		}
	}
	return speakers
}
