package e2e

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/format/m3u8/rewrite"
	"weir/playlist"
)

// A viewer who starts an event over after four hours gets its playlist with their token in each URI, whatever their
// player can: gzip or none, HTTP/1.1 or 1.0.
func TestATokenInTheQueryOfALongPlaylist(t *testing.T) {
	story(t, tier.Edge)
	var text bytes.Buffer
	text.WriteString("#EXTM3U\n#EXT-X-VERSION:6\n#EXT-X-TARGETDURATION:1\n#EXT-X-MEDIA-SEQUENCE:7\n#EXT-X-PLAYLIST-TYPE:EVENT\n#EXT-X-MAP:URI=\"../../v/init.mp4\"\n")
	for i := range 4 * 3600 {
		fmt.Fprintf(&text, "#EXT-X-PROGRAM-DATE-TIME:%s\n#EXTINF:1.000,\n../../v/mxzfvbcocze-%d.m4s\n", time.Unix(int64(1.8e9)+int64(i), 0).UTC().Format("2006-01-02T15:04:05.000Z"), i)
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(text.Bytes())
	_ = w.Close()
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", playlist.MIMEType)
		w.Header().Set("Cache-Control", "max-age=1")
		w.Header().Set("Vary", "Accept-Encoding")
		if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			w.Header().Set("Content-Encoding", "gzip")
			_, _ = w.Write(packed.Bytes())
			return
		}
		_, _ = w.Write(text.Bytes())
	}))
	defer origin.Close()

	h := &house{t: t, dir: t.TempDir(), admin: map[string]string{}, nodes: map[string]*process{}}
	h.weir("token", "keygen", "--alg", "ES256", "--id", "k1", "--out", filepath.Join(h.dir, "k1"))
	port := testport.Loopback(t, 2)
	view, admin := port(), port()
	h.file("edge.yaml", fmt.Sprintf("listen: %s\norigins: [%s]\ncache: {memory: 64MiB}\ntokens: {keys: [{id: k1, alg: ES256, file: k1.pub.pem}]}\nadmin: {listen: %s}\n", view, origin.URL, admin)+patientFetch())
	h.run("edge", "edge", "--config", filepath.Join(h.dir, "edge.yaml"))
	h.eventually(20*time.Second, "the edge", func() error { _, err := h.get("http://" + admin + "/-/ready"); return err })

	for _, id := range []string{"a", "another"} { // a token of another length
		tok := strings.TrimSpace(h.weir("token", "sign", "--key", filepath.Join(h.dir, "k1.pem"), "--alg", "ES256", "--id", "k1", "--path", "/live/"+id, "--ttl", "1h"))
		path := "/live/" + id + "/@20270115T080000Z/v/index.m3u8?token=" + tok
		want := rewrite.AppendQuery(nil, text.Bytes(), "token="+tok)
		for _, version := range []string{"1.1", "1.0"} {
			for _, coding := range []string{"gzip", "identity"} {
				conn, err := net.Dial("tcp", view)
				if err != nil {
					t.Fatal(err)
				}
				_ = conn.SetDeadline(time.Now().Add(patience(10 * time.Second)))
				fmt.Fprintf(conn, "GET %s HTTP/%s\r\nHost: edge\r\nAccept-Encoding: %s\r\nConnection: close\r\n\r\n", path, version, coding)
				resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
				if err != nil {
					t.Fatal(err)
				}
				body := io.Reader(resp.Body)
				if coding == "gzip" {
					if body, err = gzip.NewReader(resp.Body); err != nil {
						t.Fatal(err)
					}
				}
				got, err := io.ReadAll(body)
				if err != nil || resp.StatusCode != 200 || !bytes.Equal(got, want) {
					t.Errorf("HTTP/%s, %s: %s, %d bytes, want %d: %v", version, coding, resp.Status, len(got), len(want), err)
				}
				_ = conn.Close()
			}
		}
	}
}
