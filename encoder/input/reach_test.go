package input

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// A camera's SDP file leads to RTP. Other content of a server cannot make weir listen on a port.
func TestOnlySDPLeadsToRTP(t *testing.T) {
	for text, want := range map[string]bool{"http://cam/live.SDP?a=b": true, "http://cam/cgi-bin/sdp.cgi": true, "http://sdp/a.ts?sdp": false} {
		in, err := Parse(text)
		if args := strings.Join(in.Read(new(Listing), time.Second).Args, " "); err != nil || strings.Contains(args, ",rtp,udp ") != want {
			t.Errorf("%s: %v: %s", text, err, args)
		}
	}
}

// A file from a customer, or a provider's server, cannot put another file of the machine on air.
func TestContentLeadsToNoLocalFile(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	dir := t.TempDir()
	run := func(args ...string) (string, error) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var log strings.Builder
		cmd := exec.CommandContext(ctx, "ffmpeg", args...)
		cmd.Dir, cmd.Stderr = dir, &log
		err := cmd.Run()
		return log.String(), err
	}
	if log, err := run(strings.Fields("-f lavfi -i color=s=64x36:r=5:d=2 -c:v libx264 -preset ultrafast -f hls -hls_playlist_type vod a.m3u8 -c:v libx264 -preset ultrafast a.mpd -frames:v 1 a.png")...); err != nil {
		t.Fatal(err, log)
	}
	hls, _ := os.ReadFile(dir + "/a.m3u8")
	dash, _ := os.ReadFile(dir + "/a.mpd")
	const concat = "ffconcat version 1.0\nfile a0.ts\n"
	for name, text := range map[string]string{"hls.mp4": string(hls), "concat.mp4": concat, "dash.mp4": string(dash), "a.ffconcat": concat,
		"local.m3u8": strings.ReplaceAll(string(hls), "a0.ts", "file:"+dir+"/a0.ts"),
		"local.mpd":  regexp.MustCompile(`(initialization|media)="`).ReplaceAllString(string(dash), `$1="file://`+dir+"/"),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer server.Close()
	for text, plays := range map[string]bool{
		"a0.ts": true, "a.m3u8": true, "a.ffconcat": true, "slate:a.png": true, server.URL + "/a.m3u8": true, server.URL + "/a.mpd": true,
		"hls.mp4": false, "concat.mp4": false, "dash.mp4": false, server.URL + "/local.m3u8": false, server.URL + "/local.mpd": false,
	} {
		in, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		if in.Kind == Slate {
			in = in.Slate("news", UsualLook(36), false)
		}
		if log, err := run(in.Read(new(Listing), time.Second).Args...); (err == nil) != plays {
			t.Errorf("%s: %v\n%s", text, err, log)
		}
	}
}
