package input

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"weir/bench/fixture/rtspcam"
	"weir/bench/tier"
)

// A camera that sends only by UDP goes on air however it refuses TCP, and any other is read by TCP.
func TestRTSPFallsBackToUDP(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	media, err := exec.Command("ffmpeg", "-v", "error", "-f", "lavfi", "-i", "testsrc2=size=160x90:d=6", "-c:v", "libx264", "-preset", "ultrafast", "-g", "10", "-f", "mpegts", "-").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ refusal, options, want string }{
		{"", "", "tcp"},
		{"", "|rtsp_transport=udp", "udp"},
		{"461 Unsupported Transport", "", "tcp udp"},
		{"400 Bad Request", "", "tcp failed udp"},
		{"500 Internal Server Error", "", "tcp failed udp"},
		{"200 OK", "", "tcp failed udp"},
		{"400 Bad Request", "|rtsp_transport=tcp", "tcp failed tcp failed"},
	} {
		t.Run(c.refusal+c.options, func(t *testing.T) {
			t.Parallel()
			cam := &rtspcam.Camera{Media: media, Password: "admin:1234#abcd", Refusal: c.refusal, Setups: make(chan string, 10)}
			written := parsed(t, "rtsp://admin:1234#abcd@"+cam.Serve(t, 0)+"/ch0"+c.options)
			var got []string
			for failures, why := 0, ""; failures < 2; failures++ {
				in := written.Attempt(failures, why)
				args := slices.Concat([]string{"-nostdin", "-loglevel", "level+info", "-timeout", "20000000"}, in.source, []string{"-frames:v", "1", "-f", "null", "-"})
				_, err := run(t, &in, args)
				for len(cam.Setups) > 0 {
					got = append(got, <-cam.Setups)
				}
				if err == nil {
					break
				}
				got, why = append(got, "failed"), err.Error()
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("%v, want %s", got, c.want)
			}
		})
	}
}

// serveRTSP plays a file as a camera that takes TCP.
func serveRTSP(t *testing.T, port int, file, password string) {
	t.Helper()
	media, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	(&rtspcam.Camera{Media: media, Password: password}).Serve(t, port)
}
