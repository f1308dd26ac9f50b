package e2e

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
)

// An unluckyLine delays responses as they are for a viewer who starts at the worst moment: the first licences arrive just
// before the MPD names the next keys, and the licences for those take a second.
type unluckyLine struct {
	rotated chan struct{} // closed when an MPD has named a key that the first did not
	rotate  sync.Once

	first sync.Once
	mpd   []byte // the first
}

var defaultKID = regexp.MustCompile(`default_KID="[^"]+"`)

func (l *unluckyLine) delay(resp *http.Response) error {
	switch {
	case resp.Request.Method == http.MethodPost:
		select {
		case <-l.rotated:
			time.Sleep(time.Second)
			return nil
		default:
		}
		select {
		case <-l.rotated:
		case <-resp.Request.Context().Done():
		}
	case strings.HasSuffix(resp.Request.URL.Path, ".mpd"):
		mpd, err := io.ReadAll(resp.Body)
		if err != nil {
			return err
		}
		resp.Body.Close()
		resp.Body = io.NopCloser(bytes.NewReader(mpd))
		l.first.Do(func() { l.mpd = mpd })
		for _, id := range defaultKID.FindAll(mpd, -1) {
			if !bytes.Contains(l.mpd, id) {
				l.rotate.Do(func() { close(l.rotated); time.Sleep(250 * time.Millisecond) })
			}
		}
	}
	return nil
}

// Shaka would fail with error 4012, because its first licences lack keys that the MPD names.
func TestShakaStartsAtAKeyRotation(t *testing.T) {
	story(t, tier.Players)
	h := keyedHouse(t, "none", pattern("news", "encryption: cbcs"))
	h.awaitListed("news", 3)
	edge, err := url.Parse(h.edges[0])
	if err != nil {
		t.Fatal(err)
	}
	line := &unluckyLine{rotated: make(chan struct{})}
	proxy := serve(t, &httputil.ReverseProxy{FlushInterval: -1, ModifyResponse: line.delay, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(edge)
		r.Out.Header.Del("Accept-Encoding")
	}})
	jury := openJury(t)
	// Shaka gives up on a licence that is held for a whole period.
	time.Sleep(time.Until(time.Now().Add(keyPeriod / 2).Truncate(keyPeriod).Add(keyPeriod / 2)))
	jury.play("shaka", proxy+"/t/"+h.token+"/live/news/index.mpd", "").playsOn(3 * smokeRate)
}
