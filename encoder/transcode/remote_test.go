package transcode

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"weir/encoder/ffmpeg"
	"weir/encoder/relay"
)

// Another user of the machine, who sees FFmpeg's arguments, cannot download the video that is being encoded.
func TestARemoteFileOpensOnlyForItsProcess(t *testing.T) {
	file := t.TempDir() + "/a.mp4" // with its index at the end, so that FFmpeg seeks
	if out, err := exec.Command("ffmpeg", strings.Fields("-v error -f lavfi -i sine=d=30 "+file)...).CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file) }))
	defer server.Close()
	in, err := (&Source{Remote: &relay.File{URL: server.URL}}).open(t.Context())
	must(t, err)
	args := in.args()
	resp, err := http.Get(args[len(args)-1])
	must(t, err)
	must(t, resp.Body.Close())
	if resp.StatusCode != http.StatusProxyAuthRequired {
		t.Errorf("the address in the arguments responds with %s", resp.Status)
	}
	var read int64
	c := command{program: "ffmpeg", after: strings.Fields("-c copy -f adts pipe:1"), stdout: func(r io.Reader) (err error) {
		read, err = io.Copy(io.Discard, r)
		return err
	}}
	must(t, c.runOn(t.Context(), in, &Options{Tools: new(ffmpeg.Tools)}))
	must(t, in.close())
	if read < in.size/2 {
		t.Errorf("FFmpeg has read %d of %d bytes", read, in.size)
	}
}
