package audio

// objectsOf returns the complexity_index_type_a of a frame of E-AC-3, which is how many objects its Atmos has at most
// (ETSI TS 103 420 8.3); 0: it has none. The index lies behind all else in the bsi (ETSI TS 102 366 E.1.2.2).
func objectsOf(frame []byte) byte {
	const independent, converted = 0, 2 // strmtyp
	r := &fieldReader{p: frame, at: 16}
	kind := r.read(2)
	r.read(3 + 11) // substreamid, frmsiz
	rate, blocks := r.read(2), [...]int{1, 2, 3, 6}[r.read(2)]
	if rate == 3 {
		blocks = 6
	}
	mode, lfe := r.read(3), r.read(1)
	programmes := 1
	if mode == 0 { // dual mono
		programmes = 2
	}
	r.read(5) // bsid
	for range programmes {
		r.read(5)     // dialnorm
		r.optional(8) // compr
	}
	if kind != independent && kind != converted {
		r.optional(16) // chanmap
	}
	if r.read(1) == 1 {
		r.skipDownmix(mode, lfe)
		if kind == independent {
			r.skipMixing(mode, programmes, blocks)
		}
	}
	if r.read(1) == 1 {
		r.skipInformation(mode, programmes, rate)
	}
	switch {
	case kind == independent && blocks != 6:
		r.read(1) // convsync
	case kind == converted && blocks == 6:
		r.read(6) // frmsizecod
	case kind == converted:
		r.optional(6)
	}
	if r.read(1) == 0 || r.read(6) < 1 || r.read(8)&1 == 0 { // addbsie, addbsil, flag_ec3_extension_type_a
		return 0
	}
	return byte(r.read(8))
}

// A fieldReader reads the fields of a bsi. Beyond its bytes they are 0.
type fieldReader struct {
	p  []byte
	at int // in bits
}

func (r *fieldReader) read(bits int) (v int) {
	for range bits {
		v <<= 1
		if r.at/8 < len(r.p) {
			v |= int(r.p[r.at/8] >> (7 - r.at%8) & 1)
		}
		r.at++
	}
	return v
}

// optional skips a flag, and so many bits if that is set.
func (r *fieldReader) optional(bits int) {
	if r.read(1) == 1 {
		r.at += bits
	}
}

func (r *fieldReader) skipDownmix(mode, lfe int) {
	if mode > 2 {
		r.read(2) // dmixmod
	}
	if mode > 2 && mode&1 != 0 {
		r.read(6) // the levels of the centre
	}
	if mode&4 != 0 {
		r.read(6) // and of the surround channels
	}
	if lfe == 1 {
		r.optional(5)
	}
}

func (r *fieldReader) skipMixing(mode, programmes, blocks int) {
	for range programmes + 1 {
		r.optional(6) // pgmscl, and last extpgmscl
	}
	switch r.read(2) { // mixdef
	case 1:
		r.read(5)
	case 2:
		r.read(12)
	case 3:
		length := r.read(5)
		r.at += 8 * (length + 2)
	}
	for i := 0; mode < 2 && i < programmes; i++ {
		r.optional(14) // paninfo
	}
	switch {
	case r.read(1) == 0: // frmmixcfginfoe
	case blocks == 1:
		r.read(5)
	default:
		for range blocks {
			r.optional(5)
		}
	}
}

func (r *fieldReader) skipInformation(mode, programmes, rate int) {
	r.read(5) // bsmod, copyrightb, origbs
	if mode == 2 {
		r.read(4) // dsurmod, dheadphonmod
	}
	if mode >= 6 {
		r.read(2) // dsurexmod
	}
	for range programmes {
		r.optional(8) // audprodie
	}
	if rate < 3 {
		r.read(1) // sourcefscod
	}
}
