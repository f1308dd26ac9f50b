package rewrite

import (
	"encoding/binary"
	"hash/crc32"

	"weir/internal/format/gzipjoin"
)

// A packer compresses a text with holes for a query whose bytes are not known yet.
type packer struct {
	text  []byte
	holes []int // positions of the holes in text
	query int   // length of the query
	d     deflater
	done  int           // bytes of text that are compressed
	here  int           // holes up to there
	seen  [1 << 12]spot // last position of four bytes, by their hash
	known spot          // up to where text is in seen
}

// A spot is a position in the text, with the number of holes before it.
type spot struct{ at, holes int32 }

// pack returns blocks that end with a whole byte, cut where the query has to be inserted.
func (p *packer) pack() (pieces [][]byte) {
	p.d.open(false)
	for i, hole := range p.holes {
		if back, ahead, distance := p.repeats(i); distance > 0 {
			p.literally(hole - back)
			p.d.match(back+p.query+ahead, distance)
			p.done = hole + ahead
			continue
		}
		p.literally(hole)
		p.d.close()
		p.d.stored(p.query)
		pieces = append(pieces, p.d.out)
		p.d.out = nil
		p.d.open(false)
	}
	p.literally(len(p.text))
	p.d.close()
	p.d.stored(0) // "with LEN set to zero" it brings the stream to a byte boundary
	return append(pieces, p.d.out)
}

func (p *packer) near(i int) bool {
	return i > 0 && p.query >= minDeflateMatch && p.holes[i]-p.holes[i-1]+p.query <= deflateWindow
}

// repeats returns how much text before and after hole i is the same as at the hole before, and the
// distance; 0: too far.
func (p *packer) repeats(i int) (back, ahead, distance int) {
	if !p.near(i) {
		return 0, 0, 0
	}
	was, is, first, end := p.holes[i-1], p.holes[i], 0, len(p.text)
	if i > 1 {
		first = p.holes[i-2]
	}
	if i+1 < len(p.holes) {
		end = p.holes[i+1]
	}
	for is-back > p.done && was-back > first && p.text[is-back-1] == p.text[was-back-1] {
		back++
	}
	for is+ahead < end && was+ahead < is && p.text[is+ahead] == p.text[was+ahead] {
		ahead++
	}
	return back, ahead, is - was + p.query
}

// literally compresses the text up to end, which has no hole.
func (p *packer) literally(end int) {
	for p.done < end {
		n, distance := p.find(end)
		if n == 0 {
			p.d.symbol(uint32(p.text[p.done]))
			p.done++
			continue
		}
		p.d.match(n, distance)
		p.done += n
	}
}

// find looks for an earlier occurrence of the text at p.done.
func (p *packer) find(end int) (n, distance int) {
	for ; int(p.known.at) < p.done; p.known.at++ {
		at := int(p.known.at)
		for int(p.known.holes) < len(p.holes) && p.holes[p.known.holes] <= at {
			p.known.holes++
		}
		if at+4 <= len(p.text) {
			p.seen[p.hash(at)] = spot{p.known.at + 1, p.known.holes} // 0 means that there is none
		}
	}
	if p.done+4 > end {
		return 0, 0
	}
	was := p.seen[p.hash(p.done)]
	from := int(was.at) - 1
	if from < 0 || p.done-from > deflateWindow {
		return 0, 0
	}
	most := end - p.done
	if int(was.holes) < len(p.holes) {
		most = min(most, p.holes[was.holes]-from)
	}
	for n < most && p.text[from+n] == p.text[p.done+n] {
		n++
	}
	for p.here < len(p.holes) && p.holes[p.here] <= p.done {
		p.here++
	}
	distance = p.done - from + p.query*(p.here-int(was.holes))
	if n < 4 || distance > deflateWindow {
		return 0, 0
	}
	return n, distance
}

func (p *packer) hash(at int) uint32 {
	return binary.LittleEndian.Uint32(p.text[at:]) * 2654435761 >> 20
}

// checksum returns the CRC-32 of the text with zeros for the query, and the factor for the query's
// own CRC. A CRC is a remainder of polynomials, so the CRC of a sum is the sum of the CRCs; bytes n
// bytes before the end count x^8n times.
func (p *packer) checksum() (sum, factor uint32) {
	at, query := 0, zeros[:min(p.query, len(zeros))]
	for _, hole := range p.holes {
		sum = crc32.Update(sum, crc32.IEEETable, p.text[at:hole])
		for left := p.query; left > 0; left -= len(query) {
			query = query[:min(left, len(query))]
			sum = crc32.Update(sum, crc32.IEEETable, query)
		}
		factor = behind(factor, hole-at+p.query) ^ gzipjoin.One
		at, query = hole, zeros[:min(p.query, len(zeros))]
	}
	return crc32.Update(sum, crc32.IEEETable, p.text[at:]), behind(factor, len(p.text)-at)
}

var zeros [4 << 10]byte // never written to

// behind returns the remainder of what has n more bytes, all zero, behind it.
func behind(r uint32, n int) uint32 {
	for ; n > 0 && r != 0; n -= len(zeros) {
		r = ^crc32.Update(^r, crc32.IEEETable, zeros[:min(n, len(zeros))])
	}
	return r
}

// remainder is the CRC-32 of b without the ones that it begins and ends with.
func remainder(b []byte) uint32 { return ^crc32.Update(^uint32(0), crc32.IEEETable, b) }
