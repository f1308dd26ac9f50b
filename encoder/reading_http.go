package encoder

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"weir/encoder/input"
	"weir/encoder/internal/hlsinput"
	"weir/internal/format/mpegts"
	"weir/internal/format/textfile"
)

// sniffLength is how much of a response tells what it is.
const sniffLength = 1 << 10

// readHTTP reads an input by what its server sends, since a URL need not show the format. FFmpeg gets what is neither HLS nor a
// transport stream.
func (r *reading) readHTTP(ctx context.Context) error {
	f := r.feed
	in := r.in // which changes when FFmpeg takes over
	warn := func(err error) {
		f.journal.warn("a part of the input cannot be read: it continues without", in.Explain(err).Error())
	}
	client := r.in.Client()
	f.memory.continueHLS(&hlsinput.Source{Address: r.in.Address(), Client: client, Health: &f.health, Warn: warn})
	defer client.CloseIdleConnections() // a provider may count them
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, r.in.URL(), nil)
	if err != nil {
		return r.in.Explain(err)
	}
	resp, err := client.Do(req)
	if err != nil {
		return r.in.Explain(err)
	}
	defer resp.Body.Close()
	leave := func() error {
		_ = resp.Body.Close()
		client.CloseIdleConnections()
		return r.readByFFmpeg(ctx, nil)
	}
	switch {
	case input.WantsDigest(resp):
		return leave()
	case resp.StatusCode == http.StatusUnauthorized, resp.StatusCode == http.StatusForbidden:
		return fmt.Errorf("the server responded with %s: check the URL, and whether it wants a user_agent or headers", statusOf(resp))
	case resp.StatusCode/100 != 2:
		return fmt.Errorf("the server responded with %s", statusOf(resp))
	}
	body := bufio.NewReaderSize(resp.Body, sniffLength)
	head, err := body.Peek(sniffLength)
	if err != nil && !errors.Is(err, io.EOF) {
		return r.in.Explain(err)
	}
	receive := func(to *receiver) error { return r.in.Explain(to.copyFrom(ctx, body)) }
	finite := resp.ContentLength >= 0
	f.memory.noteResponse(finite)
	switch text := bytes.TrimSpace(textfile.UTF8(head)); {
	case hlsinput.Detect(head):
		resp.Body = struct {
			io.Reader
			io.Closer
		}{body, resp.Body}
		return r.readHLS(ctx, resp)
	case mpegts.Detect(head):
		r.pace, r.segmented = buffered, finite
		if finite && r.in.Waits() {
			r.pace = paused
		}
		return r.readTransport(ctx, !finite, receive)
	case len(text) == 0:
		return errors.New("the server sends nothing")
	case bytes.HasPrefix(bytes.ToLower(text), []byte("<!doctype html")), bytes.HasPrefix(bytes.ToLower(text), []byte("<html")):
		return errors.New("the server sends a web page, and no stream: check the URL, and whether it wants a user_agent or headers")
	case bytes.HasPrefix(text, []byte("#EXTM3U")):
		return errors.New("the server sends a list of channels, and no stream: weir channel import adds them")
	case text[0] == '<' && bytes.Contains(text, []byte("dynamic")): // at the live edge of DASH, FFmpeg polls without a pause
		r.in = r.in.InRealTime()
		return leave()
	case finite || text[0] == '<' || r.in.Paced(): // FFmpeg has to seek in a file, and to request the segments of DASH
		return leave()
	}
	r.fragmented = len(head) >= 8 && string(head[4:8]) == "ftyp"
	r.in = r.in.Piped("-analyzeduration", "2000000") // a URL may work only once
	return r.readUnknown(ctx, receive)
}

// statusOf returns a status without the server's own words.
func statusOf(resp *http.Response) string {
	return strings.TrimSpace(fmt.Sprint(resp.StatusCode, " ", http.StatusText(resp.StatusCode)))
}

// readHLS reads a source whose playlist is the response.
func (r *reading) readHLS(ctx context.Context, first *http.Response) error {
	f := r.feed
	hls := f.memory.hlsSource()
	f.memory.noteResponse(false) // the length was that of the playlist
	r.pace = buffered
	r.segmented = true
	if !f.memory.needsRecode() {
		p := r.newProgram(ctx, false)
		err := hls.Read(ctx, first, struct {
			mpegts.Sink
			hlsinput.BreakSink
			hlsinput.TextSink
		}{p, p, p.texts.ofHLS(ctx)})
		p.mux.Flush()
		if input.IsRefusal(err) {
			return problem{r.in.Explain(err)}
		}
		if !errors.Is(err, hlsinput.ErrUnsupported) {
			return err
		}
	}
	if hls.HasMarks() && !f.noBreaks {
		f.journal.warn("ad breaks in the input's playlist are left out", "weir gets them only from a source that FFmpeg does not read")
	}
	_ = first.Body.Close()
	r.in = r.in.AsHLS()
	return r.readByFFmpeg(ctx, nil)
}
