package cmaf

import "encoding/binary"

// TagHVC1 renames the sample entries of an init segment, in place, from hev1 to hvc1, which Apple's players want, if
// they have the parameter sets of the video. (ISO/IEC 14496-15 8.4.1.1 allows further ones in the samples for hev1
// only, but a decoder can ignore those that repeat the entry's.)
func TagHVC1(init []byte) {
	inside(init, []string{"moov", "trak", "mdia", "minf", "stbl", "stsd"}, func(stsd []byte) {
		const count, fixed = 8, 78 // bytes before the entries, and before the boxes of a visual one
		_ = raw(stsd[min(len(stsd), count):], func(name string, whole, entry []byte) error {
			if name != "hev1" || len(entry) < fixed {
				return nil
			}
			return raw(entry[fixed:], func(name string, _, config []byte) error {
				if name == "hvcC" && completeSets(config) {
					copy(whole[4:], "hvc1")
				}
				return nil
			})
		})
	})
}

// inside calls f with the content of each box at a path.
func inside(p []byte, path []string, f func(body []byte)) {
	if len(path) == 0 {
		f(p)
		return
	}
	_ = raw(p, func(name string, _, body []byte) error {
		if name == path[0] {
			inside(body, path[1:], f)
		}
		return nil
	})
}

// completeSets marks the arrays of an HEVCDecoderConfigurationRecord (8.3.2.1) as complete, if there are those that a
// decoder needs: VPS, SPS and PPS.
func completeSets(config []byte) bool {
	const arrays = 22 // bytes before their number
	if len(config) <= arrays {
		return false
	}
	found := map[byte]bool{}
	var kinds []*byte
	rest := config[arrays+1:]
	for range config[arrays] {
		if len(rest) < 3 {
			return false
		}
		kinds = append(kinds, &rest[0])
		n := int(binary.BigEndian.Uint16(rest[1:]))
		found[rest[0]&63] = n > 0
		rest = rest[3:]
		for range n {
			if len(rest) < 2 || len(rest)-2 < int(binary.BigEndian.Uint16(rest)) {
				return false
			}
			rest = rest[2+int(binary.BigEndian.Uint16(rest)):]
		}
	}
	if !found[32] || !found[33] || !found[34] {
		return false
	}
	for _, kind := range kinds {
		*kind |= 0x80 // array_completeness
	}
	return true
}
