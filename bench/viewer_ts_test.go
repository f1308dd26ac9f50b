package bench

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// clockedTS returns MPEG-TS with a clock reference every 100 ms, from one time to another, both included.
func clockedTS(from, to time.Duration) (packets []byte) {
	for at := from; at <= to; at += 100 * time.Millisecond {
		c := at.Milliseconds() * (tsTicks / 1000) % (1 << 33)
		head := []byte{tsSync, 1, 0, 0x20, 183, 0x10, byte(c >> 25), byte(c >> 17), byte(c >> 9), byte(c >> 1), byte(c << 7)}
		packets = slices.Concat(packets, head, bytes.Repeat([]byte{0xff}, tsPacket-len(head)))
	}
	return packets
}

// A viewer stalls when the stream's clock falls behind theirs, however its bytes are cut and wherever its clock starts.
func TestMPEGTSStallsByItsOwnClock(t *testing.T) {
	f := func(start, jump, every time.Duration, wantStalls bool) {
		t.Helper()
		var r Report
		synctest.Test(t, func(t *testing.T) {
			stats := new(Stats)
			p := &tsPlayer{deck: deck{Viewer: &Viewer{opts: ViewerOptions{Stats: stats}}, opened: time.Now(), counts: true}}
			send := func(data []byte) {
				for piece := range slices.Chunk(data, 100) {
					if err := p.receive(piece); err != nil {
						t.Fatal(err)
					}
				}
			}
			send(clockedTS(start, start+6*time.Second))
			for i := range time.Duration(20) {
				time.Sleep(every)
				from := start + jump + (6+2*i)*time.Second
				send(clockedTS(from, from+2*time.Second))
			}
			p.close()
			r = stats.Report()
		})
		if r.Started != 1 || r.Playing != 0 || (r.Stalls > 0) != wantStalls || r.Seconds < 45.9 || r.Seconds > 46.1 {
			t.Errorf("from %v, with a jump of %v, 2 s every %v: %v, %.1f s", start, jump, every, r, r.Seconds)
		}
	}
	const beforeWrap = 95_440 * time.Second
	f(0, 0, 2*time.Second, false)
	f(beforeWrap, 0, 2*time.Second, false)
	f(0, 0, 3*time.Second, true)
	f(0, time.Hour, 3*time.Second, true)
}

func playURL(t *testing.T, address string) (*Stats, error) {
	t.Helper()
	u, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	c, stats := &Client{Edge: u}, new(Stats)
	defer c.Close()
	v, err := NewViewer(ViewerOptions{Clients: []*Client{c}, Path: u.Path, Stats: stats})
	if err != nil {
		t.Fatal(err)
	}
	return stats, v.Play(t.Context())
}

// An app's player is refused, waits as it is told, is sent to another edge, and connects again until the channel ends.
func TestAnXtreamURLPlaysThroughARefusalARedirectAndAReconnect(t *testing.T) {
	var streams, asked atomic.Int64
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		n := time.Duration(streams.Add(1))
		if n > 2 {
			w.WriteHeader(http.StatusGone)
			return
		}
		_, _ = w.Write(clockedTS(n*time.Minute, (n+1)*time.Minute))
	}))
	defer other.Close()
	first := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := asked.Add(1)
		if n == 1 {
			w.Header().Set("Retry-After", "1")
			http.Error(w, "rate_address: too many requests", http.StatusTooManyRequests)
			return
		}
		http.Redirect(w, r, other.URL+"/s/code/live/news/index.ts?weir_via=0", http.StatusFound)
	}))
	defer first.Close()
	stats, err := playURL(t, first.URL+"/live/ann/secret/7.ts")
	r, steps := stats.Report(), stats.TakeSteps()
	if err != nil || r.Started != 1 || r.Seconds < 119.9 || r.Seconds > 120.1 || len(r.Failures) != 1 || r.Startup[0] < time.Second {
		t.Fatalf("%v: %v, %.1f s", err, r, r.Seconds)
	}
	if steps[Playback].Refused["429 rate_address"].Count != 1 || len(steps[Redirect].Times) != 3 {
		t.Errorf("%+v, %+v", steps[Playback], steps[Redirect])
	}
}

// An encrypted channel has no MPEG-TS, so its URL leads to HLS.
func TestAURLOfMPEGTSMayLeadToAPlaylist(t *testing.T) {
	files := map[string]string{
		"/c/index.m3u8": "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=64000\nv.m3u8\n",
		"/c/v.m3u8":     "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\n0.ts\n#EXT-X-ENDLIST\n",
		"/c/0.ts":       "media",
	}
	edge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if text, ok := files[r.URL.Path]; ok {
			_, _ = io.WriteString(w, text)
			return
		}
		http.Redirect(w, r, "/c/index.m3u8", http.StatusFound)
	}))
	defer edge.Close()
	stats, err := playURL(t, edge.URL+"/ann/secret/7")
	if r := stats.Report(); err != nil || r.Started != 1 || len(r.Failures)+len(r.Broken) > 0 {
		t.Errorf("%v: %v", err, r)
	}
}
