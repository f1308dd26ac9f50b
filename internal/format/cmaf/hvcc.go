package cmaf

// hvcC reads an HEVCDecoderConfigurationRecord (ISO 14496-15 8.3.3.1). mp4ff believes the record's
// number of NAL units and makes room for each, whether or not there are bytes for it.
func (t *Track) hvcC(p []byte, light *colour) {
	const arrays = 22 // offset of numOfArrays
	if len(p) <= arrays || p[0] != 1 {
		return
	}
	// general_profile_space to general_level_idc are as in profile_tier_level.
	t.Codec = t.Codec[:4] + profile265(&bitReader{p: p[1:13]})[4:]
	known := false
	f := fields{p: p[arrays+1:]}
	for range p[arrays] {
		head := f.take(1)
		for n := f.u16(); n > 0 && !f.bad; n-- {
			nal := f.take(int(f.u16()))
			switch kind := head[0] & 0x3f; {
			case kind == 33 && !known:
				light.stream, known = t.parameters(ParametersH265(nal)), true
			case kind == 39 && len(nal) > 2:
				Messages(nal[2:], light.message)
			}
		}
		if f.bad {
			return
		}
	}
}
