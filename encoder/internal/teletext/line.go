package teletext

import (
	"math/bits"
	"slices"

	"weir/internal/format/mpegts"
)

// A magazine sends one page after the other.
type magazine struct {
	page   *screen // the page in transmission; nil: it is not a subtitle page
	region int     // character sets of all its pages; 0: not signalled
}

// nibbles are the code words of Hamming 8/4: EN 300 706 section 8.2.
var nibbles = [16]byte{0x15, 0x02, 0x49, 0x5e, 0x64, 0x73, 0x38, 0x2f, 0xd0, 0xc7, 0x8c, 0x9b, 0xa1, 0xb6, 0xfd, 0xea}

// nibble decodes Hamming 8/4, and corrects a single-bit error.
func nibble(b byte) (n int, ok bool) {
	for n, c := range nibbles {
		if bits.OnesCount8(b^c) <= 1 {
			return n, true
		}
	}
	return 0, false
}

// triplet decodes Hamming 24/18: EN 300 706 section 8.3.
func triplet(b []byte) (n int, ok bool) {
	word := uint32(b[0]) | uint32(b[1])<<8 | uint32(b[2])<<16
	wrong := 31
	for i := 1; i < 24; i++ {
		if word>>(i-1)&1 != 0 {
			wrong ^= i
		}
	}
	switch odd := bits.OnesCount32(word)%2 != 0; {
	case odd && wrong != 0, wrong > 23:
		return 0, false // uncorrectable
	case !odd && wrong != 0:
		word ^= 1 << (wrong - 1)
	}
	w := int(word)
	return w>>2&1 | w>>4&7<<1 | w>>8&0x7f<<4 | w>>16&0x7f<<11, true
}

// line takes a line of teletext. Its bits come in the order in which they are sent. It reports whether subtitles need
// the line: it is of one of their pages, it is the header that ends one, or it selects the character sets.
func (r *Decoder) line(p *[42]byte) (needed bool) {
	for i := range p {
		p[i] = bits.Reverse8(p[i])
	}
	low, ok := nibble(p[0])
	high, fine := nibble(p[1])
	if !ok || !fine {
		return false
	}
	m, row, data := &r.magazines[low&7], low>>3|high<<1, p[2:]
	switch {
	case row == 0:
		completed := len(r.ready)
		r.header(low&7, data)
		needed = len(r.ready) > completed
	case row == 29:
		if region, ok := regionIn(data); ok {
			m.region, needed = region, true
		}
	case m.page == nil:
	case row < len(m.page.rows):
		for i, b := range data {
			m.page.rows[row][i] = b & 0x7f
			if bits.OnesCount8(b)%2 == 0 {
				m.page.rows[row][i] = ' '
			}
		}
	case row == 26:
		m.page.enhance(data)
	case row == 28:
		if region, ok := regionIn(data); ok {
			m.page.region = region
		}
	}
	return needed || m.page != nil && row < 30 // later rows belong to no page
}

// regionIn reads which character sets a line X/28/0 or M/29/0 selects.
func regionIn(data []byte) (region int, ok bool) {
	if designation, ok := nibble(data[0]); !ok || designation != 0 {
		return 0, false
	}
	n, ok := triplet(data[1:])
	const text = 0 // as against data for other receivers
	return n >> 10 & 15, ok && n&0x7f == text
}

// header starts a page, and so ends the one before.
func (r *Decoder) header(in int, data []byte) {
	var h [8]int
	for i := range h {
		n, ok := nibble(data[i])
		if !ok {
			r.complete(&r.magazines[in]) // the rows that follow belong to an unknown page
			return
		}
		h[i] = n
	}
	const (
		clears   = 8 // C4, in h[3]
		subtitle = 8 // C6, in h[5]
		serial   = 1 // C11, in h[7]: no page is sent while another one is
	)
	for i := range r.magazines {
		if i == in || h[7]&serial != 0 {
			r.complete(&r.magazines[i])
		}
	}
	number := in<<8 | h[1]<<4 | h[0]
	wanted := slices.IndexFunc(r.pages, func(p mpegts.Page) bool {
		return p.Number == number || p.Number == marked && h[5]&subtitle != 0 && number&0xff != 0xff
	})
	if wanted < 0 {
		return
	}
	s := r.kept[wanted]
	if s == nil || h[3]&clears != 0 || s.number != number {
		s = newScreen(number)
		r.kept[wanted] = s
	}
	s.index, s.at = wanted, r.now
	s.boxed = h[5]&subtitle != 0
	s.national = h[7]>>1&1<<2 | h[7]>>2&1<<1 | h[7]>>3
	s.region = r.magazines[in].region
	if s.region == 0 {
		s.region = regionOf[r.pages[wanted].Language]
	}
	r.magazines[in].page = s
}

// complete publishes the page that a magazine has sent.
func (r *Decoder) complete(m *magazine) {
	if s := m.page; s != nil {
		r.ready = append(r.ready, Caption{Page: s.index, At: s.at, Text: s.text()})
		m.page = nil
	}
}
