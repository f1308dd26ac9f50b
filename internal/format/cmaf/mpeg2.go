package cmaf

// ParametersMPEG2 reads a sequence header (ISO 13818-2 6.2.2.1) from the last byte of its start code on.
func ParametersMPEG2(header []byte) (Parameters, error) {
	if len(header) < 5 || header[0] != 0xb3 {
		return Parameters{}, errNotSPS
	}
	r := &bitReader{p: header[1:]}
	s := Parameters{Codec: "mp4v.61", Width: int(r.bits(12)), Height: int(r.bits(12)), Interlaced: true} // any frame may be coded as fields
	if s.Width == 0 || s.Height == 0 {
		return Parameters{}, errBadSPS
	}
	if shown, ok := map[uint32][2]uint32{2: {4, 3}, 3: {16, 9}, 4: {221, 100}}[r.bits(4)]; ok { // table 6-3
		s.PixelWidth, s.PixelHeight = shown[0]*uint32(s.Height), shown[1]*uint32(s.Width)
	}
	s.FrameRate = [16]float64{1: 24000. / 1001, 24, 25, 30000. / 1001, 30, 50, 60000. / 1001, 60}[r.bits(4)] // table 6-4
	return s, nil
}
