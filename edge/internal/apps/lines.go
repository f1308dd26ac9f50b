package apps

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"strings"

	"weir/internal/transport/web"
)

const (
	maxLine = 2 << 20
	maxText = 2 << 30 // of a document that is read line by line
)

func eachLine(ctx context.Context, resp *web.Response, do func(line []byte)) (err error) {
	out, in := io.Pipe()
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		_, err := web.Copy(ctx, in, resp.Body, 0)
		in.CloseWithError(err) // nil is the end
	}()
	defer func() { out.Close(); <-copied }()
	var r io.Reader = out
	if strings.EqualFold(resp.Get("Content-Encoding"), "gzip") {
		if r, err = gzip.NewReader(r); err != nil {
			return fmt.Errorf("decompress a document of the catalogue: %w", err)
		}
	}
	for lines, total := bufio.NewReaderSize(r, maxLine), int64(0); total < maxText; {
		line, err := lines.ReadSlice('\n')
		if err != nil && err != io.EOF {
			return fmt.Errorf("read a document of the catalogue: %w", err)
		}
		do(line)
		if err != nil {
			return nil
		}
		total += int64(len(line))
	}
	return fmt.Errorf("a document of the catalogue has more than %d GiB", maxText>>30)
}

// valueOf returns the part of a line between the first start of an attribute and the next quote.
func valueOf(line []byte, start string) []byte {
	_, rest, _ := bytes.Cut(line, []byte(start))
	value, _, _ := bytes.Cut(rest, []byte(`"`))
	return value
}
