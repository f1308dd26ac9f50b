package input

import (
	"bufio"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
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
			cam := &camera{media: media, password: "admin:1234#abcd", refusal: c.refusal, setups: make(chan string, 10)}
			written := parsed(t, "rtsp://admin:1234#abcd@"+cam.serve(t, 0)+"/ch0"+c.options)
			var got []string
			for failures, why := 0, ""; failures < 2; failures++ {
				in, _ := written.Attempt(failures, why, nil)
				p, err := ffmpeg.Start(ffmpeg.Options{Program: "ffmpeg", Args: slices.Concat([]string{"-nostdin", "-loglevel", "level+info", "-timeout", "20000000"}, in.source, []string{"-frames:v", "1", "-f", "null", "-"})})
				if err != nil {
					t.Fatal(err)
				}
				for err = p.Wait(); len(cam.setups) > 0; {
					got = append(got, <-cam.setups)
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
	(&camera{media: media, password: password, setups: make(chan string, 10)}).serve(t, port)
}

// A camera plays a transport stream in RTP to clients that know the password (RFC 2326).
type camera struct {
	media    []byte
	password string
	refusal  string      // the status with which it refuses TCP, and offers UDP; "": it takes TCP
	setups   chan string // gets each transport that a client requests
}

func (cam *camera) serve(t *testing.T, port int) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go cam.answer(c)
		}
	}()
	return l.Addr().String()
}

func (cam *camera) answer(c net.Conn) {
	defer c.Close()
	out := c
	for r := bufio.NewReader(c); ; {
		req, err := http.ReadRequest(readable(r))
		if err != nil {
			return
		}
		answer := func(status, more string) {
			fmt.Fprintf(c, "RTSP/1.0 %s\r\nCSeq: %s\r\nSession: 1\r\n%s", status, req.Header.Get("CSeq"), more)
		}
		transport := req.Header.Get("Transport")
		_, ports, byUDP := strings.Cut(transport, "client_port=")
		switch {
		case req.Method == "OPTIONS":
			answer("200 OK", "Public: DESCRIBE, SETUP, PLAY\r\n\r\n")
		case req.Header.Get("Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte(cam.password)):
			answer("401 Unauthorized", "WWW-Authenticate: Basic realm=\"x\"\r\n\r\n")
		case req.Method == "DESCRIBE":
			sdp := "v=0\r\no=- 0 0 IN IP4 127.0.0.1\r\ns=x\r\nt=0 0\r\nm=video 0 RTP/AVP 33\r\na=control:track0\r\n"
			answer("200 OK", fmt.Sprintf("Content-Type: application/sdp\r\nContent-Length: %d\r\n\r\n%s", len(sdp), sdp))
		case req.Method == "SETUP" && byUDP:
			cam.setups <- "udp"
			port, _, _ := strings.Cut(ports, "-")
			if out, err = net.Dial("udp", "127.0.0.1:"+port); err != nil {
				return
			}
			defer out.Close()
			answer("200 OK", "Transport: "+transport+"\r\n\r\n")
		case req.Method == "SETUP":
			if cam.setups <- "tcp"; cam.refusal != "" {
				transport = "RTP/AVP;unicast"
			}
			answer(cmp.Or(cam.refusal, "200 OK"), "Transport: "+transport+"\r\n\r\n")
		case req.Method == "PLAY":
			answer("200 OK", "\r\n")
			go cam.play(out)
		}
	}
}

func (cam *camera) play(out net.Conn) {
	for n, media := 0, cam.media; len(media) > 0; n++ {
		size := min(len(media), 7*188)
		packet := []byte{'$', 0, 0, 0, 0x80, 33, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}
		binary.BigEndian.PutUint16(packet[2:], uint16(12+size))
		binary.BigEndian.PutUint16(packet[6:], uint16(n))
		binary.BigEndian.PutUint32(packet[8:], uint32(n*900))
		if _, byUDP := out.(*net.UDPConn); byUDP {
			packet = packet[4:]
		}
		if _, err := out.Write(append(packet, media[:size]...)); err != nil {
			return
		}
		media = media[size:]
		time.Sleep(10 * time.Millisecond)
	}
}

// readable turns the next request of RTSP into one of HTTP.
func readable(r *bufio.Reader) *bufio.Reader {
	var text strings.Builder
	for {
		line, err := r.ReadString('\n')
		if err != nil {
			return bufio.NewReader(strings.NewReader(""))
		}
		text.WriteString(strings.Replace(line, " RTSP/1.0\r\n", " HTTP/1.1\r\nHost: x\r\n", 1))
		if line == "\r\n" {
			return bufio.NewReader(strings.NewReader(text.String()))
		}
	}
}
