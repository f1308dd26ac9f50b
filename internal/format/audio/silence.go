package audio

import "weir/internal/format/cmaf"

// Silence returns a frame of c.Samples that decodes to silence. It stands in for lost audio without an encoder.
func (c *Config) Silence() []byte {
	switch f := &c.first; {
	case f.Format == ADTS:
		return silentAAC(min(f.Channels, 7))
	case f.Format == MPEG: // no bits are allocated to any subband
		head := c.head
		head[1] |= 1 // protection_bit: no CRC
		own, _ := readMPEG(head[:])
		return append(head[:4:4], make([]byte, own.Size-4)...)
	default:
		return silentDolby(dolbyFrame{enhanced: f.detail[1] == 1, acmod: int(f.object), lfe: int(f.detail[0]), rate: int(c.head[4] >> 6)})
	}
}

// SilentStereo returns a silent frame of AAC-LC with two channels.
func SilentStereo() []byte { return silentAAC(2) }

// SilenceLike returns a silent frame for a track of MP4 that has such a sample; nil: the sample is damaged.
func SilenceLike(track *cmaf.Elementary, sample []byte) []byte {
	format := Dolby
	switch track.Framing {
	case cmaf.FramingADTS, cmaf.FramingLATM:
		return silentAAC(track.ChannelConfiguration())
	case cmaf.FramingMPEG:
		format = MPEG
	}
	f, ok := Read(format, sample)
	if !ok || len(sample) < headerSize {
		return nil
	}
	return newConfig(f, sample).Silence()
}

// A bitWriter appends bits, the highest first.
type bitWriter struct {
	p    []byte
	bits int
}

// put writes a value in n bits.
func (w *bitWriter) put(n, value int) {
	for ; n > 0; n-- {
		if w.bits%8 == 0 {
			w.p = append(w.p, 0)
		}
		w.p[w.bits/8] |= byte(value>>(n-1)&1) << (7 - w.bits%8)
		w.bits++
	}
}

// zeros writes n bits that are not set.
func (w *bitWriter) zeros(n int) { w.put(n, 0) }

// silentAAC returns a raw_data_block (ISO 14496-3 4.4.2.1) whose channels have no scale factor bands.
func silentAAC(channelConfiguration int) []byte {
	const sce, cpe, lfe, end = 0, 1, 3, 7
	layouts := [8][]int{1: {sce}, {cpe}, {sce, cpe}, {sce, cpe, sce}, {sce, cpe, cpe}, {sce, cpe, cpe, lfe}, {sce, cpe, cpe, cpe, lfe}} // table 1.19
	var w bitWriter
	var tags [4]int
	channel := func() {
		w.put(8, 100) // global_gain
		w.zeros(14)   // ics_info of a long window with max_sfb 0; no pulses, TNS or gain control
	}
	for _, element := range layouts[channelConfiguration] {
		w.put(3, element)
		w.put(4, tags[element])
		tags[element]++
		if element == cpe {
			w.zeros(1) // common_window
			channel()
		}
		channel()
	}
	w.put(3, end)
	return w.p
}

// A dolbyFrame is a frame of AC-3 or E-AC-3 while it is written.
type dolbyFrame struct {
	bitWriter
	enhanced         bool
	acmod, lfe, rate int
}

// silentDolby returns a frame of 96 kbit/s (ETSI TS 102 366 4.3 and E.1.2). With all SNR offsets 0 it has no mantissas
// (6.2.2.1), and without dither those are zero.
func silentDolby(f dolbyFrame) []byte {
	const frmsizecod = 12
	size := sizeAC3(byte(f.rate<<6 | frmsizecod))
	f.put(16, 0x0b77)
	if f.enhanced {
		f.put(16, size/2-1) // an independent substream, and frmsiz
		f.enhancedHeader()
	} else {
		f.put(24, f.rate<<6|frmsizecod) // behind crc1
		f.header()
	}
	for block := range 6 {
		f.block(block == 0)
	}
	p := append(f.p, make([]byte, size-len(f.p))...)
	// A CRC is right when the bytes that it covers leave no remainder. That of the first five eighths of AC-3 may
	// therefore stand in the unused bytes at their end; the zeros that follow leave none either.
	end := size
	if !f.enhanced {
		end = 2 * (size/4 + size/16)
	}
	var crc uint16
	for _, b := range p[2 : end-2] {
		crc ^= uint16(b) << 8
		for range 8 {
			crc = crc<<1 ^ 0x8005*(crc>>15)
		}
	}
	p[end-2], p[end-1] = byte(crc>>8), byte(crc)
	return p
}

// channels returns how many have the full bandwidth.
func (f *dolbyFrame) channels() int { return [...]int{2, 1, 2, 3, 3, 4, 4, 5}[f.acmod] }

// programmes returns 2 for dual mono, and otherwise 1.
func (f *dolbyFrame) programmes() int { return 2 - min(f.acmod, 1) }

// header writes bsi of AC-3.
func (f *dolbyFrame) header() {
	f.put(8, 8<<3) // bsid, bsmod
	f.put(3, f.acmod)
	f.zeros([...]int{0, 0, 2, 2, 2, 4, 2, 4}[f.acmod]) // cmixlev, surmixlev, dsurmod
	f.put(1, f.lfe)
	for range f.programmes() {
		f.put(8, 31<<3) // dialnorm; no compr, langcod or audprodi
	}
	f.zeros(5) // copyrightb to addbsie
}

// enhancedHeader writes the rest of bsi, and audfrm, of E-AC-3.
func (f *dolbyFrame) enhancedHeader() {
	f.put(8, f.rate<<6|3<<4|f.acmod<<1|f.lfe) // six blocks
	f.put(5, 16)                              // bsid
	for range f.programmes() {
		f.put(6, 31<<1) // dialnorm; no compr
	}
	f.zeros(3)                   // mixmdate, infomdate, addbsie
	f.put(12, 0b1_0_00_0_0_1<<5) // of the flags from expstre to spxattene, expstre and dithflage
	if f.acmod > 1 {
		f.zeros(6) // no block uses coupling
	}
	f.put(2*f.channels(), -1) // chexpstr: D45 in the first block, which the others reuse
	f.zeros(5 * 2 * f.channels())
	f.put(6*f.lfe, 1<<5)         // lfeexpstr
	f.zeros(5*f.channels() + 11) // convexpstr, the SNR offsets, blkstrtinfoe
}

// block writes audblk. The first has the parameters of all.
func (f *dolbyFrame) block(first bool) {
	n, news := f.channels(), 0
	if first {
		news = 1
	}
	if f.enhanced {
		f.zeros(n + f.programmes() + 1) // dithflag, dynrnge, and spxinu or spxstre
		if f.acmod == 2 {
			f.zeros(1 + 3*news) // rematstr, or the four rematflg
		}
	} else {
		f.zeros(2*n + f.programmes()) // blksw, dithflag, dynrnge
		f.put(1+news, 2*news)         // cplstre, cplinu
		if f.acmod == 2 {
			f.put(1+4*news, 16*news) // rematstr, rematflg
		}
		f.put(2*n+f.lfe, -news) // chexpstr: D45, or reuse; lfeexpstr
	}
	if first {
		f.zeros(6 * n) // chbwcod
		for range n {
			f.exponents(6)
			f.zeros(2) // gainrng
		}
		for range f.lfe {
			f.exponents(2)
		}
	}
	if f.enhanced {
		f.zeros(1) // convsnroffste
		return
	}
	f.put(1+11*news, news<<11)        // baie, with its parameters
	f.put(1, news)                    // snroffste
	f.zeros(news*(6+7*(n+f.lfe)) + 2) // the offsets and gains; deltbaie, skiple
}

// exponents writes those of a channel, all equal.
func (f *dolbyFrame) exponents(groups int) {
	f.put(4, 15)
	for range groups {
		f.put(7, 2*25+2*5+2)
	}
}
