package node

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/progressive"
	"weir/node/config"
	"weir/token"
)

const (
	withBFrames = "-c:v libx264 -preset veryfast -sc_threshold 0 -c:a aac -aac_coder fast"
	onlyAudio   = "-vn -c:a aac -aac_coder fast"
)

// limitedLink starts an edge, and returns the URL of its /live/ with a token that has this max_bitrate.
func limitedLink(t *testing.T, o operator, limit int64) string {
	t.Helper()
	key, signer := tokenKey(t, "k1")
	raw, err := token.Sign(signer, token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, Most: token.Quality{Bitrate: limit}})
	if err != nil {
		t.Fatal(err)
	}
	c := edgeConfig("http://" + o.Addrs().Viewers)
	c.Tokens.Keys = []config.TokenKey{key}
	return "http://" + startEdge(t, c).Addrs().Viewers + "/t/" + raw + "/live/"
}

// decode has FFmpeg decode the first seconds of a stream without a warning. It returns the checksum of each
// picture, and counts the frames of audio.
func decode(t *testing.T, stream []byte, seconds int) (pictures []string, audio int) {
	t.Helper()
	var said bytes.Buffer
	cmd := exec.Command("ffmpeg", "-v", "warning", "-f", "mpegts", "-i", "-", "-t", strconv.Itoa(seconds), "-fps_mode", "passthrough", "-f", "framecrc", "-")
	cmd.Stdin, cmd.Stderr = bytes.NewReader(stream), &said
	out, err := cmd.Output()
	if err != nil || said.Len() > 0 {
		t.Errorf("FFmpeg: %v\n%s", err, &said)
	}
	for line := range strings.Lines(string(out)) {
		if strings.HasPrefix(line, "0,") {
			pictures = append(pictures, line[strings.LastIndexByte(line, ' '):])
		} else if strings.HasPrefix(line, "1,") {
			audio++
		}
	}
	return pictures, audio
}

func (v *tuner) stream() []byte {
	v.mu.Lock()
	defer v.mu.Unlock()
	return bytes.Clone(v.received.Bytes())
}

// Two viewers start within the first GOP, and share its chunks.
func TestTheFirstViewersNeedNoSegment(t *testing.T) {
	for _, ladder := range []string{"copy", "[144p, 90p]"} {
		t.Run(ladder, func(t *testing.T) {
			p := newProviderOf(t, withBFrames, 6, 0)
			o, _ := p.origin(t, "channels: {c: {input: URL/c, on_demand: true, ladder: "+ladder+"}}")
			o.findsFFmpeg()
			e := startEdge(t, edgeConfig("http://"+o.Addrs().Viewers))
			v, other := tune(t, e, "c"), tune(t, e, "c")
			p.with(func() {
				t.Logf("the stream starts %v after the first key frame", time.Since(p.firstKey))
				if !p.secondKey.IsZero() {
					t.Error("the viewers have waited for the second key frame")
				}
			})
			v.receives(t, 10)
			other.receives(t, 10)
			sent := o.counter(t, "weir_origin_answers_total", "kind", "part")
			if made := o.counter(t, "weir_origin_renderings_total"); sent == 0 || sent > made {
				t.Errorf("the origin has made %v chunks, and sent %v", made, sent)
			}
			got, audio := decode(t, v.stream(), 8)
			want, _ := decode(t, p.clip, 9)
			if len(got) < 195 || audio < 365 || ladder == "copy" && !slices.Equal(got, want[:len(got)]) {
				t.Errorf("%d pictures and %d frames of audio in 8 s, or not the provider's", len(got), audio)
			}
		})
	}
}

// The first visit ends with a segment that is shorter than a GOP.
func TestAShortVisitDoesNotDecideTheTargetDuration(t *testing.T) {
	p := newProvider(t, 6, 0)
	o, _ := p.origin(t, oneConnection, twoChannels)
	o.findsFFmpeg()
	_ = tune(t, o.running, "a").Close()
	_ = tune(t, o.running, "c").Close()
	m := mediaAt(t, tuneIn(t, o.running, "a"))
	if log := o.log.String(); m.TargetDuration != 6 || strings.Contains(log, "the target duration") {
		t.Errorf("it is %d s\n%s", m.TargetDuration, log)
	}
}

// The provider ends each connection after 3 s.
func TestTheFirstViewerGoesOnWithSegmentsAfterABreak(t *testing.T) {
	p := newProviderOf(t, withBFrames, 2, 0)
	p.clip = p.clip[:3*providerRate/8/188*188]
	o, _ := p.origin(t, twoChannels)
	o.findsFFmpeg()
	v := tune(t, startEdge(t, edgeConfig("http://"+o.Addrs().Viewers)), "c")
	v.receives(t, 7)
	decode(t, v.stream(), 6)
}

// The provider ends each connection after 3 s. The stream would end there if the segments had other tracks than the tap.
func TestTheFirstListenerOfRadioGoesOnWithSegments(t *testing.T) {
	for name, tracks := range map[string]string{
		"one language":  " -metadata:s:a:0 language=deu",
		"two languages": " -map 1 -map 1 -metadata:s:a:0 language=deu -metadata:s:a:1 language=fra",
	} {
		t.Run(name, func(t *testing.T) {
			p := newProviderOf(t, onlyAudio+tracks, 2, 0)
			p.clip = p.clip[:3*providerRate/8/188*188]
			o, _ := p.origin(t, twoChannels)
			o.findsFFmpeg()
			v := tune(t, o.running, "c")
			v.receives(t, 12) // audio has almost twice as many frames
			decode(t, v.stream(), 5)
			if o.counter(t, "weir_origin_answers_total", "kind", "part") == 0 {
				t.Error("the listener has waited for a segment")
			}
		})
	}
}

// The input may have a much higher bit rate than the ladder plans for its height.
func TestTheBitRateOfALaddersCopyIsAnEstimate(t *testing.T) {
	p := newProvider(t, 2, 0)
	o, _ := p.origin(t, "channels: {c: {input: URL/c, on_demand: true, ladder: [source, 180p, 90p]}}")
	o.findsFFmpeg()
	_, text := ask(t, "GET", resolve(t, liveURL(o.running, "c"), progressive.StreamOffer))
	var offer []progressive.Variant
	err := json.Unmarshal([]byte(text), &offer)
	if err != nil || len(offer) != 2 || !offer[0].Estimated || offer[0].AtLeast == 0 || offer[1].Estimated {
		t.Errorf("%s, %v", text, err)
	}
}

// An edge may receive the offer from one origin, and request its chunks from the other.
func TestBothOriginsOfAPairServeTheFirstViewer(t *testing.T) {
	p := newProvider(t, 6, 0)
	a, b := newPairSites(t)
	a.start(pairKey)
	b.start(pairKey)
	a.becomes("in_sync")
	if _, err := a.Define(t.Context(), "c", map[string]any{"input": p.url + "/c", "on_demand": true}); err != nil {
		t.Fatal(err)
	}
	b.sees("idle, idle")
	_, text := ask(t, "GET", resolve(t, liveURL(a.running, "c"), progressive.StreamOffer))
	var offer []progressive.Variant
	if err := json.Unmarshal([]byte(text), &offer); err != nil || !progressive.IsBatch(offer[0].Path) {
		t.Fatalf("%s, %v", text, err)
	}
	_, want := ask(t, "GET", "http://"+a.Addrs().Viewers+offer[0].Path)
	if status, got := ask(t, "GET", "http://"+b.Addrs().Viewers+offer[0].Path); status != http.StatusOK || got != want {
		t.Errorf("the other origin responds with %d and %d bytes, want %d bytes", status, len(got), len(want))
	}
}

func TestTheFirstViewerOfAnEncryptedChannelGetsNoClearMedia(t *testing.T) {
	p := newProvider(t, 6, 0)
	o, _ := p.origin(t, "store: {dir: "+t.TempDir()+"}", "channels: {c: {input: URL/c, on_demand: true, encryption: cbcs}}")
	o.findsFFmpeg()
	status, text := ask(t, "GET", resolve(t, liveURL(o.running, "c"), progressive.StreamOffer))
	if status != http.StatusForbidden || !strings.HasPrefix(text, "encrypted: ") {
		t.Errorf("%d %s", status, text)
	}
}
