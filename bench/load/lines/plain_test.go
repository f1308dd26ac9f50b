package lines

import (
	"bytes"
	"compress/gzip"
	"crypto/tls"
	_ "embed"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

//go:embed plain.html
var plainPage []byte

// A plainSite is what weir replaces: a server of FFmpeg's files over HTTP/2, with a page for hls.js.
type plainSite struct {
	t   testing.TB
	dir string
	url string
}

func startPlainSite(t testing.TB, c certificate) *plainSite {
	listener, err := net.Listen("tcp", serverAddress+":0")
	must(t, err)
	s := &plainSite{t: t, dir: t.TempDir(), url: "https://" + listener.Addr().String()}
	server := &http.Server{
		Handler:   s.handler(),
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{c.Certificate}},
		ErrorLog:  log.New(io.Discard, "", 0), // browsers end in the middle of handshakes
	}
	go server.ServeTLS(listener, "", "")
	t.Cleanup(func() { server.Close() })
	return s
}

func (s *plainSite) handler() http.Handler {
	script := compressedHLSJS(s.t)
	mux := http.NewServeMux()
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { w.Write(plainPage) })
	mux.HandleFunc("/hls.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript")
		w.Header().Set("Content-Encoding", "gzip")
		w.Write(script)
	})
	files := http.FileServer(http.Dir(s.dir))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		// A playlist may change twice within the second that If-Modified-Since names.
		r.Header.Del("If-Modified-Since")
		w.Header().Set("Cache-Control", "no-cache")
		files.ServeHTTP(w, r)
	})
	return mux
}

// compressedHLSJS returns the release of hls.js that weir's player has too.
func compressedHLSJS(t testing.TB) []byte {
	script, err := os.ReadFile(filepath.Join(repository, "ui/node_modules/hls.js/dist/hls.min.js"))
	if err != nil {
		t.Fatalf("%v: make pages installs it", err)
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err = w.Write(script)
	must(t, err)
	must(t, w.Close())
	return compressed.Bytes()
}

// page returns the URL at which hls.js plays a playlist.
func (s *plainSite) page(playlist string) string { return s.url + "/?src=" + playlist }

// liveOutput returns FFmpeg's arguments that write a channel in segments of so many seconds, as /SECONDS/index.m3u8.
func (s *plainSite) liveOutput(seconds int) []string {
	options := fmt.Sprintf("-hls_time %d -hls_list_size %d -hls_flags delete_segments+temp_file", seconds, 36/seconds)
	return filesOutput(s.t, filepath.Join(s.dir, fmt.Sprint(seconds)), options)
}

// filesOutput makes a directory with the multivariant playlist of the padded ladder, which lists the lowest variant
// first. It returns FFmpeg's arguments that write the rest.
func filesOutput(t testing.TB, dir, options string) []string {
	index := fmt.Sprintf("#EXTM3U\n"+`#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="a",DEFAULT=YES,URI="r%d-.m3u8"`+"\n", len(paddedVariants))
	streams := ""
	for i, v := range paddedVariants {
		index += fmt.Sprintf(`#EXT-X-STREAM-INF:BANDWIDTH=%d,RESOLUTION=%dx%d,CODECS="avc1.42c015,mp4a.40.2",AUDIO="a"`+"\nr%d-.m3u8\n",
			1000*v.bandwidth, v.width, v.height, i)
		streams += fmt.Sprintf("v:%d,agroup:a ", i)
	}
	must(t, os.Mkdir(dir, 0o755))
	must(t, os.WriteFile(filepath.Join(dir, "index.m3u8"), []byte(index), 0o644))
	args := strings.Fields("-map 0:v -map 1:a -c copy -f hls -hls_segment_type fmp4 " + options)
	return append(args, "-var_stream_map", streams+"a:0,agroup:a", filepath.Join(dir, "r%v-.m3u8"))
}
