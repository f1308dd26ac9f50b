package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/playlist"
)

// buildLow is a house of n edges that speak TLS beside plain HTTP, and what their encrypted
// listeners are called.
func buildLow(t *testing.T, n int) (h *house, encrypted []string) {
	t.Helper()
	port := testport.Loopback(t, n)
	h = buildWith(t, n, func(h *house, i int) string {
		if i == 0 {
			h.selfSigned("edges", "edges.example")
		}
		at := port()
		encrypted = append(encrypted, "https://"+at)
		return fmt.Sprintf("tls: {listen: %s, cert_file: %s, key_file: %s}\n", at, filepath.Join(h.dir, "edges.pem"), filepath.Join(h.dir, "edges.key"))
	})
	return h, encrypted
}

// path is a channel's multivariant playlist with a token before it.
func (h *house) path(channel string) string {
	return "/t/" + h.token + "/live/" + channel + "/index.m3u8"
}

// lowPage serves the player page for a channel of low latency from the edges at bases.
func (h *house) lowPage(t *testing.T, channel string, bases ...string) string {
	t.Helper()
	return servePage(t, bases, h.path(channel))
}

// renditions are the URIs of the media playlists that a multivariant playlist names.
func renditions(text string) (uris []string, err error) {
	m, err := playlist.ParseMultivariant([]byte(text))
	if err != nil {
		return nil, err
	}
	for _, v := range m.Variants {
		uris = append(uris, v.URI)
	}
	for _, r := range m.Renditions {
		if r.URI != "" {
			uris = append(uris, r.URI)
		}
	}
	return uris, nil
}

var (
	partTargetLine = regexp.MustCompile(`(?m)^#EXT-X-PART-INF:PART-TARGET=([0-9.]+)`)
	hintLine       = regexp.MustCompile(`(?m)^#EXT-X-PRELOAD-HINT:TYPE=PART,URI="([^"]+)"`)
	partLine       = regexp.MustCompile(`(?m)^#EXT-X-PART:.*URI="([^"]+)".*`)
	partName       = regexp.MustCompile(`-(\d+)\.p(\d+)\.m4s$`)
)

// settled waits until a channel of low latency has been on for a while: a viewer of edge sees
// so many segments of three renditions and the audio, and where the next part will be.
func (h *house) settled(t *testing.T, edge int, channel string, segments int) {
	t.Helper()
	h.eventually(40*time.Second, "the channel "+channel, func() error {
		text, err := h.get(h.url(edge, channel))
		if err != nil {
			return err
		}
		uris, err := renditions(text)
		if err != nil || len(uris) != 4 {
			return fmt.Errorf("%d renditions, %v", len(uris), err)
		}
		for _, uri := range uris {
			text, err := h.get(strings.TrimSuffix(h.url(edge, channel), "index.m3u8") + uri)
			switch n := strings.Count(text, "#EXTINF:"); {
			case err != nil:
				return err
			case n < segments || !partTargetLine.MatchString(text) || !hintLine.MatchString(text):
				return fmt.Errorf("%s: %d segments in\n%s", uri, n, text)
			}
		}
		return nil
	})
}
