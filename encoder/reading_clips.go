package encoder

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"regexp"

	"weir/encoder/input"
)

// A clipKind says how a source has shown that it is not live.
type clipKind int32

const (
	noClip   clipKind = iota
	recorded          // it is a file, or a playlist that has ended or repeats itself
	replayed          // it sends the same bytes as last time
)

// catchUpURL matches the URLs by which providers offer a past programme.
var catchUpURL = regexp.MustCompile(`(?i)/timeshift[/._]|/(archive|index|video|mono)-\d{10}-\d+\.|[?&](utc|utcstart)=\d`)

// shouldBeLive reports whether a clip is a fault of an input.
func shouldBeLive(in *input.Input) bool {
	return in.Address() != nil && !in.Ends() && !catchUpURL.MatchString(in.URL())
}

// isFile reports whether a response is one. Some servers of live streams declare a length that they never reach.
func isFile(resp *http.Response) bool {
	const endless = 512 << 20
	isStored := resp.Header.Get("ETag") != "" || resp.Header.Get("Last-Modified") != ""
	return resp.ContentLength >= 0 && (resp.ContentLength < endless || isStored)
}

// clipKind returns what is known of the source by now. The reading must have had a chunk.
func (r *reading) clipKind() clipKind {
	switch {
	case !r.feed.shouldBeLive:
		return noClip
	case r.hls != nil && r.hls.IsClip():
		return recorded
	}
	return clipKind(r.clip.Load())
}

// watchForClip returns the body of a response with media, and finds out whether that is a clip.
func (r *reading) watchForClip(body io.Reader) io.Reader {
	if r.file {
		r.clip.Store(int32(recorded))
		return body
	}
	return &replayCheck{body: body, reading: r}
}

// A response is what tells the body of one from that of another.
type response struct {
	start  []byte
	length int64
}

// comparedLength is how much of two responses is compared. That has several timestamps.
const comparedLength = 16 << 10

// A replayCheck compares a body without a declared length with the last one that has ended.
type replayCheck struct {
	body    io.Reader
	reading *reading
	read    response
}

func (c *replayCheck) Read(p []byte) (int, error) {
	n, err := c.body.Read(p)
	c.read.start = append(c.read.start, p[:min(n, comparedLength-len(c.read.start))]...)
	c.read.length += int64(n)
	memory := &c.reading.feed.memory
	kind := noClip
	if last := memory.lastWhole(); c.read.length <= last.length && bytes.HasPrefix(last.start, c.read.start) {
		kind = replayed
	}
	c.reading.clip.Store(int32(kind))
	if errors.Is(err, io.EOF) {
		memory.noteWhole(c.read)
	}
	return n, err
}
