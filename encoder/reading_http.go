package encoder

import (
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

const mayRepeat = "FFmpeg reads this live MPD and may repeat segments: weir itself follows only segments of H.264 or HEVC with AAC or AC-3"

// readHTTP reads an input by what its server sends, since a URL need not show the format. FFmpeg gets what is neither HLS, DASH nor a
// transport stream.
func (r *reading) readHTTP(ctx context.Context) error {
	f := r.feed
	turn, _ := f.failures()
	o, err := (&opener{turn: turn}).open(ctx, r.in, 0)
	if err != nil {
		return err
	}
	defer o.close()
	r.in = o.in // which changes again when FFmpeg takes over
	if o.client == nil {
		return r.readByFFmpeg(ctx, nil)
	}
	warn := func(err error) {
		f.journal.warn("a part of the input cannot be read: it continues without", o.in.Explain(err).Error())
	}
	f.memory.continueHLS(&hlsinput.Source{Address: o.in.Address(), Client: o.client, Health: &f.health, Warn: warn})
	leave := func() error {
		o.close()
		return r.readByFFmpeg(ctx, nil)
	}
	resp, head := o.resp, o.head
	var body io.Reader = resp.Body
	receive := func(to *receiver) error { return o.in.Explain(to.copyFrom(ctx, r.watchForClip(body))) }
	finite := resp.ContentLength >= 0
	f.memory.noteResponse(finite)
	r.file = isFile(resp)
	switch text := bytes.TrimSpace(textfile.UTF8(head)); {
	case hlsinput.Detect(head):
		return r.readSegments(ctx, resp, r.in.AsHLS(), "")
	case hlsinput.IsMPD(head) && bytes.Contains(text, []byte("dynamic")): // at the live edge, FFmpeg polls without a pause
		return r.readSegments(ctx, resp, r.in.InRealTime(), mayRepeat)
	case hlsinput.IsMPD(head):
		return r.readSegments(ctx, resp, r.in, "")
	case mpegts.Detect(head):
		r.pace, r.segmented = buffered, finite
		if finite && r.in.Waits() {
			r.pace = paused
		}
		if !r.file {
			continued := r.continued(ctx, o)
			defer continued.close()
			body = continued
		}
		return r.readTransport(ctx, !finite, receive)
	case len(text) == 0:
		return errors.New("the server sends nothing")
	case bytes.HasPrefix(bytes.ToLower(text), []byte("<!doctype html")), bytes.HasPrefix(bytes.ToLower(text), []byte("<html")):
		return errors.New("the server sends a web page, and no stream: check the URL, and whether it wants a user_agent or headers")
	case finite || text[0] == '<' || r.in.Paced(): // FFmpeg has to seek in a file, and to request what a manifest names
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

// readSegments reads a source whose playlist or MPD is the response. forFFmpeg is the input in case that weir cannot,
// and caveat what the status then says.
func (r *reading) readSegments(ctx context.Context, first *http.Response, forFFmpeg input.Input, caveat string) error {
	f := r.feed
	hls := f.memory.hlsSource()
	f.memory.noteResponse(false) // the length was that of the playlist
	r.pace = buffered
	r.segmented = true
	if !f.memory.needsRecode() {
		r.hls = hls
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
	r.in = forFFmpeg
	f.journal.noteCaveat(caveat)
	defer f.journal.noteCaveat("")
	return r.readByFFmpeg(ctx, nil)
}
