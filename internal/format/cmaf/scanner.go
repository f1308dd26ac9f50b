package cmaf

import "fmt"

// Chunk is a moof and its mdat.
type Chunk struct {
	// Offset is where the chunk begins in the stream: at the first box after the chunk
	// before, so that styp, prft, sidx and emsg belong to the chunk they precede. A moov
	// and what is before it belong to none.
	Offset int64
	// Size runs to the end of the mdat.
	Size   int64
	Tracks []Timing
	// Independent says that a decoder can start here: the first video sample is a sync
	// sample, or there is no video.
	Independent bool
	// Brands are those of the styp in front of it that mean something to whoever takes
	// segments in.
	Brands Brands
}

// maxIdle is how large a buffer may be that is kept for the next box: streams are open for long.
const maxIdle = 64 << 10

// Scanner finds the chunks of a stream as its bytes flow by. It holds the boxes that it has
// to read (moov and moof, each up to 1 MiB), never media. It is for one goroutine.
type Scanner struct {
	init   *Init
	buf    []byte // of the box being collected, or of its header
	need   int    // bytes of it, 0 while the header is incomplete
	name   string
	head   int
	skip   int64 // bytes of the present box still to pass by
	pos    int64 // of the next byte in the stream
	start  int64 // of the next chunk
	open   bool  // a moof waits for its mdat
	over   bool  // an mfra came, and no chunk since
	moof   int64 // where the moof of the present chunk is
	now    []share
	brands Brands // of the chunk that comes
	ftyp   int64  // where the file type box is that belongs to the next moov; -1: there is none
	from   int64  // where the init in use is in the stream, and where it ends
	to     int64
	err    error

	outline  *Outline  // takes the chunks, where there is one
	follower *Follower // likewise
}

// NewScanner starts at a box boundary. init is that of the tracks; a moov in the stream
// replaces it. With neither, durations and sync flags that only an init tells are 0 and
// true.
func NewScanner(init *Init) *Scanner { return &Scanner{init: init, ftyp: -1} }

// Init is the init segment in use, nil before there is one.
func (s *Scanner) Init() *Init { return s.init }

// InitAt is where the init segment in use is in the stream: from its ftyp, where it has one,
// to the end of its moov. Both are 0 where the init did not come in the stream.
func (s *Scanner) InitAt() (from, to int64) { return s.from, s.to }

// Boundary says that the bytes so far end with a box.
func (s *Scanner) Boundary() bool { return s.err == nil && len(s.buf) == 0 && s.skip == 0 && !s.open }

// Write takes the next bytes and returns the chunks that they complete. An error is final:
// what follows cannot be told apart any more.
func (s *Scanner) Write(p []byte) (chunks []Chunk, err error) {
	for len(p) > 0 && s.err == nil {
		if s.outline != nil && s.outline.full {
			return nil, nil
		}
		var n int
		n, chunks = s.some(p, chunks)
		p = p[n:]
	}
	return chunks, s.err
}

// some takes the next bytes as far as they are of one kind, and returns how many those are.
func (s *Scanner) some(p []byte, chunks []Chunk) (int, []Chunk) {
	if s.skip > 0 {
		n := min(s.skip, int64(len(p)))
		s.skip -= n
		s.pos += n
		if s.skip == 0 {
			chunks = s.end(chunks)
		}
		return int(n), chunks
	}
	n := 1 // headers come byte by byte: they are few
	if s.need > 0 {
		n = min(s.need-len(s.buf), len(p))
	}
	s.buf = append(s.buf, p[:n]...)
	s.pos += int64(n)
	if s.need > 0 && len(s.buf) == s.need {
		s.err = s.read()
	} else if s.need == 0 {
		chunks, s.err = s.begin(chunks)
	}
	return n, chunks
}

// begin looks whether the header is complete, and decides what to do with the box.
func (s *Scanner) begin(chunks []Chunk) ([]Chunk, error) {
	at := s.pos - int64(len(s.buf))
	name, head, size, ok, err := header(s.buf)
	if err != nil {
		return chunks, fmt.Errorf("byte %d: %w", at, err)
	}
	if !ok {
		return chunks, nil
	}
	if size == 0 {
		return chunks, fmt.Errorf("byte %d: %s runs to the end of a stream that has none", at, name)
	}
	if s.outline != nil {
		s.outline.box()
	}
	s.name, s.head = name, head
	switch name {
	case "moov", "moof":
		if size > maxMoof {
			return chunks, fmt.Errorf("byte %d: %s of %d bytes, at most %d are read", at, name, size, maxMoof)
		}
		if s.open {
			return chunks, fmt.Errorf("byte %d: %s after a moof without mdat", at, name)
		}
		s.need = int(size)
		if s.need > len(s.buf) {
			return chunks, nil
		}
		return chunks, s.read()
	case "mdat":
		if !s.open {
			return chunks, fmt.Errorf("byte %d: mdat without moof: the stream is not fragmented", at)
		}
	case "styp":
		if size <= maxBrands { // what claims more says nothing that is read
			s.need = int(size)
			if s.need > len(s.buf) {
				return chunks, nil
			}
			return chunks, s.read()
		}
	case "ftyp":
		s.ftyp = at
	}
	s.skip = size - int64(len(s.buf))
	s.buf = s.buf[:0]
	if s.skip == 0 {
		chunks = s.end(chunks)
	}
	return chunks, nil
}

// read takes in the box that has been collected.
func (s *Scanner) read() error {
	at, body := s.pos-int64(len(s.buf)), s.buf[s.head:]
	var err error
	switch s.name {
	case "moov":
		var init *Init
		if init, err = parseMoov(body); err == nil {
			s.init, s.start, s.brands = init, s.pos, 0
			s.from, s.to = at, s.pos
			if s.ftyp >= 0 {
				s.from = s.ftyp
			}
			s.ftyp = -1
		}
	case "moof":
		s.now, err = parseMoof(body, at)
		s.open, s.moof = true, at
		if s.follower != nil {
			s.follower.event = Head
		}
	case "styp":
		s.brands |= parseBrands(body)
	}
	s.buf, s.need = s.buf[:0], 0
	if cap(s.buf) > maxIdle {
		s.buf = nil
	}
	if err != nil {
		return fmt.Errorf("byte %d: %s: %w", at, s.name, err)
	}
	return nil
}

// end is called when a box has passed by.
func (s *Scanner) end(chunks []Chunk) []Chunk {
	switch {
	case s.name == "mfra" && !s.open: // the end of a file, and no part of what may follow
		s.start, s.brands, s.over = s.pos, 0, true
		return chunks
	case s.name != "mdat":
		return chunks
	}
	switch {
	case s.follower != nil:
		s.follower.event, s.follower.last = End, Fragment{outlined{s.start, s.moof, s.pos, s.now}, s.brands}
	case s.outline != nil:
		s.outline.add(outlined{s.start, s.moof, s.pos, s.now})
	default:
		c := Chunk{Offset: s.start, Size: s.pos - s.start, Brands: s.brands}
		for i := range s.now {
			c.Tracks = append(c.Tracks, s.now[i].timing(s.init))
		}
		c.Independent = s.init.independent(c.Tracks)
		chunks = append(chunks, c)
	}
	s.open, s.now, s.start, s.brands, s.ftyp, s.over = false, nil, s.pos, 0, -1, false
	return chunks
}

// independent says whether the first video samples are sync samples; without an init, that
// all first samples are.
func (i *Init) startsIndependent(shares []share) bool {
	for j := range shares {
		if !i.independent([]Timing{shares[j].timing(i)}) {
			return false
		}
	}
	return true
}

func (i *Init) independent(tracks []Timing) bool {
	for _, t := range tracks {
		if known := i.Track(t.TrackID); !t.Independent && (known == nil || known.Kind == Video) {
			return false
		}
	}
	return true
}
