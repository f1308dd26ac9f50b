package textfile

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/transform"
)

const (
	headSize = 512       // holds the declaration of an XML document
	partSize = 256 << 10 // is the most that a Reader decodes at once, and so what it guesses from
)

// A Reader is [Decode] for a file that need not fit into memory.
type Reader struct {
	decoder
	file   *bufio.Reader
	buffer []byte
	unread []byte // the end of buffer
}

// NewReader returns a Reader. It fails if the file declares an unknown encoding, and none is given, and with
// [ErrZeros] if it begins with many of those.
func NewReader(file io.Reader, given string) (*Reader, error) {
	buffered := bufio.NewReaderSize(file, headSize)
	head, err := buffered.Peek(headSize)
	if err != nil && err != io.EOF {
		return nil, err
	}
	r := &Reader{decoder: decoder{given: lookup(given)}}
	if label := declaredIn(bytes.TrimSpace(head)); label != "" && r.given == nil && lookup(label) == nil {
		return nil, fmt.Errorf("line 1: encoding %.40q is unknown: save it as UTF-8", label)
	}
	r.file = bufio.NewReaderSize(transform.NewReader(buffered, r.start(head)), partSize)
	if !r.isUnicode && bytes.Count(head, []byte{0}) > len(head)/4 {
		return nil, ErrZeros
	}
	return r, nil
}

// Guess returns the guess about what has been read so far.
func (r *Reader) Guess() Guess { return r.guess }

// Overruled returns the standard name of an encoding that the file declares for lines that were read as UTF-8. It is ""
// if there were none, or an encoding is given.
func (r *Reader) Overruled() string {
	if r.overruled == nil {
		return ""
	}
	name, _ := htmlindex.Name(r.overruled) // it is from that index
	return name
}

// Read implements [io.Reader].
func (r *Reader) Read(p []byte) (int, error) {
	for len(r.unread) == 0 {
		if err := r.decodePart(); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *Reader) decodePart() error {
	part, err := r.file.Peek(partSize) // the transformer repeats its error once the rest is read
	if len(part) == 0 {
		return err
	}
	if err == nil {
		part = part[:wholeLines(part)]
	}
	if r.given == nil && r.declared == nil && r.detected == nil {
		if n := validLines(part); n > 0 { // the guess gets a whole part, from the first line that needs it
			part = part[:n]
		}
	}
	r.buffer = r.append(r.buffer[:0], part)
	r.unread = r.buffer
	_, err = r.file.Discard(len(part))
	return err
}

// wholeLines returns where to cut a full part: before its last line, or else before a character of UTF-8.
func wholeLines(part []byte) int {
	if n := bytes.LastIndexByte(part, '<'); n > len(part)/2 { // a declaration may have line breaks
		return n
	}
	for n := len(part) - 1; n > 0; n-- {
		if beginsLine(part[n:]) {
			return n
		}
	}
	n := len(part) - 1
	for n > len(part)-utf8.UTFMax && !utf8.RuneStart(part[n]) {
		n--
	}
	return n
}
