package encoder

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"weir/encoder/internal/hlsinput"
	"weir/playlist"
)

// Inputs that cannot go on air are passed over, and the status says of each why, also between two attempts.
func TestBadInputsArePassedOverAndExplained(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	refuses := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	t.Cleanup(refuses.Close)
	inputs := []string{refuses.URL + "/a.ts?token=s3cr3t-value", filepath.Join(t.TempDir(), "missing.mp4"), fmt.Sprintf("udp://127.0.0.1:%d?interface=missing0", h.port()), clip(t, "radio.m4a", "A -t 30"), "test:160x90"}
	h.set(h.channel(strings.Join(inputs, " "), "720p"))
	s := h.shows("the last input", 4)
	if !strings.Contains(fmt.Sprint(s.Inputs[4].Notes), "specifies 720p, but the source has 90p") {
		t.Errorf("notes: %q", s.Inputs[4].Notes)
	}
	for i, want := range []string{"403 Forbidden", "No such file", "interface=missing0", "has no video"} {
		h.until("an error says "+want, func() bool { s, _ = h.e.Status("c"); return strings.Contains(s.Inputs[i].Error, want) })
	}
	h.until("the missing file rests", func() bool { s, _ = h.e.Status("c"); return s.Inputs[1].State == "resting" })
	if in := s.Inputs[1]; len(in.Command) == 0 || len(in.Said) == 0 || strings.Contains(fmt.Sprint(s), "s3cr3t") {
		t.Errorf("%+v", s)
	}
}

// A partner's event is over, and its playlist stays on the server. Viewers do not see its end again and again.
func TestAnEndedPlaylistIsPlayedOnce(t *testing.T) {
	t.Parallel()
	partner := httptest.NewServer(http.FileServer(http.Dir(filepath.Dir(clip(t, "a.m3u8", "V A -t 4 -preset ultrafast -g 50")))))
	t.Cleanup(partner.Close)
	h := newHouse(t)
	h.set(h.channel(partner.URL+"/a.m3u8", "copy"))
	h.publishes("180p", 0)
	h.until("the input is known to have ended", func() bool { s, _ := h.e.Status("c"); return s.Error == hlsinput.ErrEnded.Error() })
	if m := h.media("180p"); len(m.Segments) > 2 {
		t.Errorf("%d segments of a source that has 2", len(m.Segments))
	}
}

// A partner has just started its encoder, and its playlist has one segment. Viewers may see a discontinuity while weir
// waits for the second, and none after that.
func TestAnHLSSourceIsReadFromItsFirstSegment(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	partner := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(partner.Close)
	h := newHouse(t)
	sender := exec.CommandContext(t.Context(), "ffmpeg", "-nostdin", "-re", "-i", flash(t, "a.ts", 40, 1, 25), "-c", "copy", "-bsf:a", "aac_adtstoasc", "-hls_segment_type", "fmp4", "-hls_time", "2", "-hls_flags", "temp_file", filepath.Join(dir, "a.m3u8"))
	if err := sender.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sender.Wait() })
	h.until("the first segment", func() bool { _, err := os.Stat(filepath.Join(dir, "a.m3u8")); return err == nil })
	h.set(h.channel(partner.URL+"/a.m3u8", "copy"))
	m := h.publishes("180p", 5)
	if text := m.Append(nil); bytes.Count(text, []byte("#EXT-X-DISCONTINUITY\n")) > 1 {
		t.Errorf("the channel keeps restarting:\n%s", text)
	}
}

// A partner's live DASH is requested about as often as it has segments.
func TestDASHIsNotPolled(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var requests atomic.Int32
	partner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.ServeFile(w, r, filepath.Join(dir, r.URL.Path))
	}))
	t.Cleanup(partner.Close)
	(&house{t: t}).send(clip(t, "a.mp4", usualClip), "-seg_duration 2 "+filepath.Join(dir, "a.mpd"))
	h := newHouse(t)
	h.until("the third segment", func() bool { _, err := os.Stat(filepath.Join(dir, "chunk-stream0-00003.m4s")); return err == nil })
	c := h.channel(partner.URL+"/a.mpd", "copy")
	c.Stall = time.Hour
	h.set(c)
	h.publishes("90p", 5)
	if n := requests.Load(); n > 100 {
		t.Errorf("%d requests", n)
	}
}

// What looks like a live stream is a file on a web server. Viewers get it in real time, not as fast as it downloads.
func TestAFileBehindAStreamsURLIsPaced(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.FileServer(http.Dir(filepath.Dir(clip(t, "a.ts", "V -t 60 -s 160x90 -c:v libx264 -preset ultrafast -g 50")))))
	t.Cleanup(server.Close)
	h := newHouse(t)
	c, began := h.channel(server.URL+"/a.ts", "copy"), time.Now()
	c.Stall = time.Hour
	h.set(c)
	h.publishes("90p", 3)
	if s, _ := h.e.Status("c"); s.Restarts > 0 || float64(s.Progress.Frames)/25 > time.Since(began).Seconds()+20 {
		t.Errorf("%+v", s)
	}
}

// The clock of a source jumps by 8 s, too little for FFmpeg to correct it. Viewers get neither a discontinuity nor a still
// frame of that length.
func TestTimestampsMayJump(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	const jump = "PTS+gte(T\\,5)*8/TB"
	a := h.camera(h.port(), "-vf", "setpts="+jump, "-af", "asetpts="+jump, "-fps_mode", "passthrough", "-g", "25")
	h.set(h.channel(a.url, "90p"))
	h.publishes("90p", 0)
	h.until("the jump has come", func() bool { s, _ := h.e.Status("c"); return s.Inputs[0].Repairs.Changes > 0 })
	m := h.publishes("90p", 3)
	if slices.ContainsFunc(m.Segments, func(s playlist.Segment) bool { return s.Discontinuity || s.Gap }) {
		t.Errorf("the timeline does not go on:\n%s", m.Append(nil))
	}
	if ahead := time.Until(m.Segments[len(m.Segments)-1].ProgramDateTime); ahead > 0 || m.TargetDuration != 2 {
		t.Errorf("the newest segment begins in %v; target duration %d", ahead, m.TargetDuration)
	}
	if s, _ := h.e.Status("c"); !strings.Contains(fmt.Sprint(s.Inputs[0].Notes), "timestamps jumped") {
		t.Errorf("the status does not say why: %q", s.Inputs[0].Notes)
	}
}

// A publisher's key is revoked in the middle of its stream. The channel's status says why it has gone.
func TestTheStatusSaysWhyAPublisherLeft(t *testing.T) {
	t.Parallel()
	stream, err := os.ReadFile(flash(t, "a.ts", 1, 1, 25))
	if err != nil {
		t.Fatal(err)
	}
	h := newHouse(t)
	h.set(h.channel("publish", "copy"))
	if err := h.e.Take(t.Context(), "c", "studio", io.MultiReader(bytes.NewReader(stream), iotest.ErrReader(errors.New("revoked")))); err != nil {
		t.Fatal(err)
	}
	h.until("the status has the reason", func() bool { s, _ := h.e.Status("c"); return s.Inputs[0].Error == "revoked" })
}

// FFmpeg converts the Opus of one publisher. The AAC of the next is copied again.
func TestEachPublisherIsJudgedAnew(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	c := h.channel("publish", "copy")
	c.Stall = time.Hour
	h.set(c)
	for _, codec := range []string{"libopus", "aac"} {
		ctx, leave := context.WithCancel(t.Context())
		sender := exec.CommandContext(ctx, "ffmpeg", "-nostdin", "-re", "-i", clip(t, "a.ts", usualClip+" -c:a "+codec), "-c", "copy", "-f", "mpegts", "-")
		stream, err := sender.StdoutPipe()
		if err = cmp.Or(err, sender.Start()); err != nil {
			t.Fatal(err)
		}
		left := make(chan error, 1)
		go func() { left <- h.e.Take(ctx, "c", "studio", stream) }()
		in := h.shows("on air", 0).Inputs[0]
		if converted := len(in.Command) > 0; converted != (codec == "libopus") {
			t.Errorf("%s: %q", codec, in.Command)
		}
		leave()
		<-left
		_ = sender.Wait()
		h.shows("off air", -1)
	}
}

// The second language stops for a while. Its viewers get silence meanwhile, and those of the first notice nothing.
func TestAnAudioTrackMayStopAndReturn(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	url := fmt.Sprint("udp://127.0.0.1:", h.port())
	sender := exec.CommandContext(t.Context(), "ffmpeg", "-nostdin", "-re", "-i", flash(t, "a.ts", 40, 1, 25), "-map", "0", "-map", "0:a", "-c", "copy",
		"-max_interleave_delta", "100000", "-bsf:a:1", `noise=amount=0:drop=between(pts*tb\,6\,15)`, "-f", "mpegts", url+"?pkt_size=1316")
	if err := sender.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sender.Wait() })
	c := h.channel(url, "copy")
	c.Stall = time.Hour
	h.set(c)
	h.until("the pause is filled", func() bool { return h.shows("on air", 0).Inputs[0].Repairs.Silence > 8*time.Second })
	m := h.publishes("audio-2", 3)
	in := h.shows("on air", 0).Inputs[0]
	if in.Repairs.Silence > 10*time.Second || in.Repairs.Changes > 0 || slices.ContainsFunc(m.Segments[1:], func(s playlist.Segment) bool { return s.Gap || s.Discontinuity }) {
		t.Errorf("%+v\n%s", in, m.Append(nil))
	}
}

func TestTheStatusSaysThatFFmpegReadsLiveDASH(t *testing.T) {
	t.Parallel()
	partner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/a.mpd" { // FFmpeg is kept waiting
			<-r.Context().Done()
			return
		}
		fmt.Fprint(w, `<MPD xmlns="urn:mpeg:dash:schema:mpd:2011" profiles="urn:mpeg:dash:profile:isoff-live:2011" type="dynamic"><Period><AdaptationSet mimeType="video/webm">
<Representation id="v" codecs="vp9"><SegmentTemplate initialization="i.webm" media="$Number$.webm" duration="2"/></Representation></AdaptationSet></Period></MPD>`)
	}))
	t.Cleanup(partner.Close)
	h := newHouse(t)
	h.set(h.channel(partner.URL+"/a.mpd", "copy"))
	h.until("the input has the note", func() bool {
		s, _ := h.e.Status("c")
		return len(s.Inputs) > 0 && strings.Contains(fmt.Sprint(s.Inputs[0].Notes), mayRepeat)
	})
}
