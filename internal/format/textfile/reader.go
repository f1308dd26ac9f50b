package textfile

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"unicode/utf8"

	"golang.org/x/net/html/charset"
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
	parts  *bufio.Scanner
	legacy legacyDecoder
	unread []byte
}

// Read implements [io.Reader].
func (r *reader) Read(p []byte) (int, error) {
	if len(r.unread) == 0 {
		if !r.parts.Scan() {
			return 0, cmp.Or(r.parts.Err(), io.EOF)
		}
		r.unread = r.parts.Bytes()
		if !utf8.Valid(r.unread) {
			r.unread = r.legacy.decode(r.unread)
		}
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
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
		if endsWord(data[n-1]) {
			return n, data[:n], nil
		}
	}
	n := len(data) - 1
	for n > len(data)-utf8.UTFMax && !utf8.RuneStart(data[n]) {
		n--
	}
	return n, data[:n], nil
}
