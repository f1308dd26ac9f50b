package textfile

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/net/html/charset"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const (
	headSize = 512      // holds the declaration of an XML document
	partSize = 64 << 10 // is the least that a reader decodes at once
)

// NewReader is [Decode] with the zero [Options] for a file that need not fit into memory. A declared encoding applies
// from the start, and so also to text that would be valid UTF-8.
func NewReader(file io.Reader) (io.Reader, error) {
	buffered := bufio.NewReaderSize(file, headSize)
	head, err := buffered.Peek(headSize)
	if err != nil && err != io.EOF {
		return nil, err
	}
	if label := declaredIn(head); label != "" { // a byte order mark hides it, and rightly wins
		text, err := charset.NewReaderLabel(label, buffered)
		if err != nil {
			return nil, fmt.Errorf("line 1: encoding %.40q is unknown: save it as UTF-8", label)
		}
		return text, nil
	}
	parts := bufio.NewScanner(transform.NewReader(buffered, fromUnicode(head)))
	parts.Buffer(make([]byte, 2*partSize), 2*partSize)
	parts.Split(splitParts)
	return &reader{parts: parts}, nil
}

type reader struct {
	parts   *bufio.Scanner
	sample  []byte // of the parts that were not UTF-8
	found   encoding.Encoding
	foundAt int // the length of the sample at that time
	unread  []byte
}

// Read implements [io.Reader].
func (r *reader) Read(p []byte) (int, error) {
	if len(r.unread) == 0 {
		if !r.parts.Scan() {
			return 0, cmp.Or(r.parts.Err(), io.EOF)
		}
		r.unread = r.parts.Bytes()
		if !utf8.Valid(r.unread) {
			r.unread = r.decode(r.unread)
		}
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

// decode converts a part that is not UTF-8. It detects the encoding again whenever the sample has doubled.
func (r *reader) decode(part []byte) []byte {
	if r.found == unicode.UTF8 { // a damaged part says nothing about the next
		r.sample, r.foundAt = nil, 0
	}
	r.sample = sampleOf(r.sample, part)
	if len(r.sample) >= 2*r.foundAt {
		r.found, r.foundAt = detect(r.sample, ""), len(r.sample)
	}
	return decodeAs(r.found, part)
}

// splitParts cuts behind a word, or else before a character of UTF-8.
func splitParts(data []byte, atEOF bool) (int, []byte, error) {
	if len(data) == 0 || len(data) < partSize && !atEOF {
		return 0, nil, nil
	}
	if atEOF {
		return len(data), data, nil
	}
	for n := len(data); n > 0; n-- {
		if data[n-1] < '@' {
			return n, data[:n], nil
		}
	}
	n := len(data) - 1
	for n > len(data)-utf8.UTFMax && !utf8.RuneStart(data[n]) {
		n--
	}
	return n, data[:n], nil
}
