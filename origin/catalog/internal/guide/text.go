package guide

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
)

var errCutShort = errors.New("the file is cut short")

// unpacked returns the text of a file that may be compressed. A server may have compressed it once more.
func unpacked(r io.Reader) (io.Reader, error) {
	for range 2 {
		b := bufio.NewReaderSize(r, 64<<10)
		head, err := b.Peek(8)
		if errors.Is(err, io.ErrUnexpectedEOF) {
			return nil, errCutShort
		} else if err != nil && err != io.EOF {
			return nil, err
		}
		switch begins := func(s string) bool { return bytes.HasPrefix(head, []byte(s)) }; {
		case begins("\x1f\x8b"):
			r, err = gzip.NewReader(b)
		case begins("\xfd7zXZ"):
			r, err = newXZReader(b)
		case begins("BZh"):
			r = bzip2.NewReader(b)
		case begins("PK\x03\x04"), begins("\x28\xb5\x2f\xfd"):
			return nil, errors.New("it is compressed by zip or zstd: decompress it, or use gzip or xz")
		default:
			return b, nil
		}
		if err != nil {
			return nil, fmt.Errorf("decompress it: %w", err)
		}
	}
	return r, nil
}
