package schedule

import (
	"bytes"
	"io"
)

// Limits for reading a playlist longer than MaxBytes.
const (
	mostHead = 64 << 10  // bytes before its first segment
	mostTail = 512 << 10 // bytes of its last segments, about: more than are tracked
)

// Shorten reads a playlist to its end and returns it. Of a media playlist of more than MaxBytes it
// returns the lines before the first segment and the last segments, with the section and key in
// force; passed is the number of segments left out. Memory does not grow with the list.
func Shorten(r io.Reader) (text []byte, skipped int, err error) {
	text, err = io.ReadAll(io.LimitReader(r, MaxBytes+1))
	if err != nil || len(text) <= MaxBytes {
		return text, 0, err
	}
	end := bytes.Index(text[:mostHead], []byte("\n#EXTINF:")) + 1
	if end == 0 {
		return nil, 0, ErrTooLarge
	}
	var s shortener
	head, rest, buf := bytes.Clone(text[:end]), text[end:], text
	for done := false; ; {
		rest = rest[s.skip(rest):]
		if len(rest) > 2*mostTail { // no segment ends there
			return nil, 0, ErrTooLarge
		}
		if done {
			return append(append(append(head, s.section...), s.key...), rest...), s.skipped, nil
		}
		have := copy(buf, rest)
		n, err := fill(r, buf[have:have+mostTail])
		rest = buf[:have+n]
		done = err == io.EOF
		if err != nil && !done {
			return nil, 0, err
		}
	}
}

// fill is [io.ReadFull], but its error distinguishes the end from a truncated text: a gzip stream
// that was cut also ends with io.ErrUnexpectedEOF.
func fill(r io.Reader, p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		var m int
		m, err = r.Read(p[n:])
		n += m
	}
	return n, err
}

type shortener struct {
	section, key []byte // the last EXT-X-MAP and EXT-X-KEY that were left out
	skipped      int    // segments
}

// skip returns the length of the first segments of a list, so that about mostTail bytes are left
// after them.
func (s *shortener) skip(list []byte) (bytesSkipped int) {
	section, key, timed := s.section, s.key, false // for the segment that begins
	for at := 0; at < len(list)-mostTail; {
		n := bytes.IndexByte(list[at:], '\n') + 1
		if n == 0 {
			break
		}
		line := list[at : at+n]
		at += n
		switch {
		case bytes.HasPrefix(line, []byte("#EXTINF:")):
			timed = true
		case bytes.HasPrefix(line, []byte("#EXT-X-MAP:")):
			section = bytes.Clone(line)
		case bytes.HasPrefix(line, []byte("#EXT-X-KEY:")):
			key = bytes.Clone(line)
		case line[0] != '#' && timed && len(bytes.TrimSpace(line)) > 0:
			s.section, s.key, timed, bytesSkipped = section, key, false, at
			s.skipped++
		}
	}
	return bytesSkipped
}
