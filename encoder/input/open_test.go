package input

import (
	"cmp"
	"crypto/md5"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	srt "github.com/datarhei/gosrt"
	"github.com/datarhei/gosrt/packet"

	"weir/bench/fixture/rtspcam"
	"weir/bench/tier"
	"weir/encoder/ffmpeg"
)

const (
	secret = "hunter2"
	// audio is a whole file.
	audio = ".snd\x00\x00\x00\x18\x00\x00\x00\x04\x00\x00\x00\x01\x00\x00\x1f\x40\x00\x00\x00\x01abcd"
	// optOut is in the error for a certificate.
	optOut = "verify_tls=false"
)

// run has FFmpeg read an input, and returns its output. No other user of the machine may see the secret meanwhile.
func run(t *testing.T, in *Input, args []string) (string, error) {
	t.Helper()
	o := ffmpeg.Options{Program: "ffmpeg", Args: args}
	opening, err := in.Open(t.Context(), &o)
	if err != nil {
		t.Fatal(err)
	}
	defer opening.Close()
	if strings.Contains(strings.Join(o.Args, " "), secret) {
		t.Errorf("ps shows %q", o.Args)
	}
	p, err := ffmpeg.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(time.Minute, p.Kill).Stop()
	out, _ := io.ReadAll(p.Out)
	err = p.Wait()
	return string(out), cmp.Or(opening.Failure(), err)
}

// reads checks that FFmpeg gets a frame of an input, or else fails with an error that has want.
func reads(t *testing.T, text string, rules Rules, want string) {
	t.Helper()
	in := parsed(t, text).Under(rules)
	_, err := run(t, &in, slices.Concat(quietly(), in.reach(), in.source, strings.Fields("-c copy -frames 1 -f null -")))
	if got := fmt.Sprint(err); (err == nil) != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s: %s, want %q", text, got, want)
	}
}

// selfSigned serves HTTPS with a certificate that the machine does not trust.
func selfSigned(t *testing.T, h http.HandlerFunc) *httptest.Server {
	s := httptest.NewUnstartedServer(h)
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

// serveTCP calls f for each connection, which has TLS with such a certificate if isSecure.
func serveTCP(t *testing.T, isSecure bool, f func(net.Conn)) (address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	if isSecure {
		l = tls.NewListener(l, &tls.Config{Certificates: selfSigned(t, nil).TLS.Certificates})
	}
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() {
				defer c.Close()
				f(c)
			}()
		}
	}()
	return l.Addr().String()
}

// segment returns some seconds of MPEG-TS.
func segment(t *testing.T) []byte {
	t.Helper()
	media, err := exec.Command("ffmpeg", strings.Fields("-v error -f lavfi -i testsrc2=size=160x90:d=4 -c:v libx264 -preset ultrafast -g 10 -f mpegts -")...).Output()
	if err != nil {
		t.Fatal(err)
	}
	return media
}

func playlistOf(segment string) string {
	return "#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXTINF:4,\n" + segment + "\n#EXT-X-ENDLIST\n"
}

// A server with a certificate of its own making receives no password, whoever reads it and however it is reached.
func TestAnUntrustedServerReceivesNothing(t *testing.T) {
	t.Parallel()
	media := segment(t)
	var requests atomic.Int64
	other := selfSigned(t, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		switch {
		case r.URL.Path == "/relative.m3u8":
			fmt.Fprint(w, playlistOf("//"+r.Host+"/a.ts"))
		case r.URL.Path == "/a.ts":
			_, _ = w.Write(media)
		case r.UserAgent() == "My Player" && r.Header.Get("X-Key") == secret:
			fmt.Fprint(w, audio)
		}
	})
	plain := "http://" + serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/nested.m3u8" {
			fmt.Fprint(w, playlistOf(other.URL+"/a.ts"))
			return
		}
		http.Redirect(w, r, other.URL+"/a.ts", http.StatusFound)
	})
	direct := other.URL + "/" + secret + "|User-Agent=My Player&X-Key=" + secret
	own := "args: -user_agent 'My Player' -headers 'X-Key: " + secret + "' -i " + other.URL + "/a"
	inputs := []string{direct, own, plain + "/redirect", plain + "/nested.m3u8", other.URL + "/relative.m3u8"}
	for _, text := range inputs {
		reads(t, text, Rules{}, optOut)
	}
	if got := fetched(t, direct) + fetched(t, plain); strings.Count(got, optOut) != 2 || requests.Load() > 0 {
		t.Errorf("%s, and the server has %d requests", got, requests.Load())
	}
	reads(t, direct+"&verify_tls=true", Rules{Unverified: true}, optOut)
	reads(t, direct+"&verify_tls=false", Rules{}, "")
	reads(t, "args: -tls_verify 0"+own[len("args:"):], Rules{}, "")
	for _, text := range inputs[2:] {
		reads(t, text, Rules{Unverified: true}, "")
	}
}

// FFmpeg 5.1 verifies no camera's certificate by itself.
func TestCamerasAndRTMPServersAreVerified(t *testing.T) {
	t.Parallel()
	password := "admin:" + secret + "'s"
	camera := (&rtspcam.Camera{Media: segment(t), Password: password}).Serve(t, 0)
	var received atomic.Int64
	secure := serveTCP(t, true, func(c net.Conn) {
		plain, err := net.Dial("tcp", camera)
		if err != nil {
			return
		}
		defer plain.Close()
		go func() { _, _ = io.Copy(c, plain) }()
		n, _ := io.Copy(plain, c)
		received.Add(n)
	})
	reads(t, "rtsps://"+password+"@"+secure+"/1", Rules{}, optOut)
	reads(t, `args: -i "rtsps://`+password+"@"+secure+`/1"`, Rules{}, optOut)
	reads(t, "rtmps://"+secure+"/live/"+secret, Rules{}, optOut)
	if n := received.Load(); n > 0 {
		t.Errorf("the server has received %d bytes", n)
	}
	reads(t, "rtsps://"+password+"@"+secure+"/1|verify_tls=false", Rules{}, "")
	reads(t, "rtsps://"+password+"@"+secure+"/1", Rules{Unverified: true, Fenced: true, Own: "127.0.0.1"}, "")
	reads(t, "rtsp://"+password+"@"+camera+"/1", Rules{}, "")
	reads(t, "rtsp://admin:x"+secret+"@"+camera+"/1", Rules{}, "401 Unauthorized")
	reads(t, `args: -rtsp_transport tcp -thread_queue_size 64 -re -i "rtsp://`+password+"@"+camera+`/1"`, Rules{}, "")
}

// A partner's stream leads to no other private host: by its name, a redirect, a playlist or another protocol.
func TestAListsInputReachesOnlyItsOwnHost(t *testing.T) {
	t.Parallel()
	var connections atomic.Int64
	private := serveTCP(t, false, func(net.Conn) { connections.Add(1) })
	l, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Fatal(err)
	}
	partner := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/own":
			fmt.Fprint(w, audio)
		case "/nested.m3u8":
			fmt.Fprint(w, playlistOf("http://"+private+"/a.ts"))
		default:
			http.Redirect(w, r, "http://"+private, http.StatusFound)
		}
	})}}
	partner.Start()
	defer partner.Close()
	const optIn = "--allow-private"
	rules := Rules{Fenced: true, Own: "127.0.0.2"}
	named := strings.Replace(private, "127.0.0.1", "localhost", 1)
	reads(t, partner.URL+"/own", rules, "")
	for _, text := range []string{partner.URL + "/away", partner.URL + "/nested.m3u8", "http://" + named, "rtsp://" + named + "/1", "rtmp://" + named + "/live/a"} {
		reads(t, text, rules, optIn)
	}
	redirecting := serveTCP(t, false, func(c net.Conn) {
		fmt.Fprintf(c, "RTSP/1.0 302 Moved\r\nCSeq: 1\r\nLoc\rATION: rtsp://%s/1\r\n\r\n", private)
		_, _ = io.Copy(io.Discard, c)
	})
	reads(t, "rtsp://"+redirecting+"/1", Rules{Fenced: true, Own: "127.0.0.1"}, "redirects")
	if n := connections.Load(); n > 0 {
		t.Errorf("the private host has had %d connections", n)
	}
	for text, want := range map[string]string{"srt://localhost:9000": optIn, "udp://@239.1.1.1:5000": optIn, "rtp://:5000": optIn,
		"srt://127.0.0.2:9000?latency=20000": "srt://127.0.0.2:9000?latency=20000"} {
		in, err := parsed(t, text).Under(rules).Pinned(t.Context())
		if got := fmt.Sprint(in.URL(), err); !strings.Contains(got, want) || (err != nil) != (want == optIn) {
			t.Errorf("%s: %s", text, got)
		}
	}
}

// A camera with Digest plays, and the server of a playlist's segments gets neither its password nor its headers.
func TestFFmpegLogsInOnlyAtTheInputsOwnServer(t *testing.T) {
	t.Parallel()
	media := segment(t)
	cdn := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("X-Key") + r.Header.Get("Authorization") + r.Header.Get("Proxy-Authorization"); got != "" {
			t.Errorf("the CDN receives %s", got)
		}
		_, _ = w.Write(media)
	})
	sum := func(s string) string { return fmt.Sprintf("%x", md5.Sum([]byte(s))) }
	own := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		response := sum(sum("me:camera:"+secret) + ":1:" + sum("GET:"+r.RequestURI))
		if !strings.Contains(r.Header.Get("Authorization"), response) || r.Header.Get("X-Key") != secret {
			w.Header().Set("WWW-Authenticate", `Digest realm="camera", nonce="1"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprint(w, playlistOf("http://"+cdn+"/a.ts"))
	})
	reads(t, "http://me:"+secret+"@"+own+"/a.m3u8?t=1|X-Key="+secret, Rules{}, "")
}

// The segments of DASH are where the MPD says, also when it has moved.
func TestDASHPlaysThroughTheGateway(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	args := "-v error -f lavfi -i color=s=64x36:r=5:d=2 -c:v libx264 -preset ultrafast " + dir + "/a.mpd"
	if out, err := exec.Command("ffmpeg", strings.Fields(args)...).CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	mpd, err := os.ReadFile(dir + "/a.mpd")
	if err != nil {
		t.Fatal(err)
	}
	server := selfSigned(t, func(w http.ResponseWriter, r *http.Request) {
		switch folder, name := filepath.Split(r.URL.Path); {
		case name == secret:
			http.Redirect(w, r, "/tv/manifests/a.mpd?"+r.URL.RawQuery, http.StatusFound)
		case name == "a.mpd":
			_, _ = w.Write(regexp.MustCompile(`(initialization|media)="`).ReplaceAll(mpd, []byte(`$1="`+r.FormValue("base"))))
		case folder == "/tv/media/":
			http.ServeFile(w, r, filepath.Join(dir, name))
		default:
			http.NotFound(w, r)
		}
	})
	for _, base := range []string{"../media/", "/tv/media/", server.URL + "/tv/media/"} {
		reads(t, server.URL+"/"+secret+"?base="+base, Rules{Unverified: true}, "")
	}
}

// Another user of the machine learns no URL from the gateway.
func TestTheGatewayServesOnlyItsFFmpeg(t *testing.T) {
	in := parsed(t, "http://h/"+secret)
	o := ffmpeg.Options{Args: in.source}
	opening, err := in.Open(t.Context(), &o)
	if err != nil {
		t.Fatal(err)
	}
	defer opening.Close()
	c, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", o.Access.Port))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	fmt.Fprintf(c, "GET %s HTTP/1.0\r\n\r\n", o.Args[len(o.Args)-1])
	if got, _ := io.ReadAll(c); !strings.Contains(string(got), " 407 ") || strings.Contains(string(got), secret) {
		t.Errorf("%s", got)
	}
}

// The passphrase and the stream ID arrive as they are, whatever characters they have, and so do the source's bytes.
func TestSRTGetsItsSecretsWithoutArguments(t *testing.T) {
	tier.FFmpegWith(t, "protocol", "srt")
	t.Parallel()
	const passphrase, id = secret + ` '\:,;[]=`, "#!::r=" + secret + ",m=request"
	l, err := srt.Listen("srt", "127.0.0.1:0", srt.DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	datagram := strings.Repeat("\x00\xff\x47 ", 1316/4)
	go func() {
		request, err := l.Accept2()
		if err != nil {
			return
		}
		if request.StreamId() != id || request.SetPassphrase(passphrase) != nil {
			request.Reject(packet.REJ_BADSECRET)
			return
		}
		c, err := request.Accept()
		for ; err == nil; time.Sleep(10 * time.Millisecond) {
			_, err = io.WriteString(c, datagram)
		}
	}()
	in := parsed(t, "srt://"+l.Addr().String()+"?connect_timeout=30000&streamid="+id+"&passphrase="+passphrase)
	args := in.Relay()
	got, err := run(t, in, slices.Insert(args, len(args)-1, "-frames:a", "3"))
	if err != nil || !strings.HasPrefix(got, datagram) {
		t.Errorf("%v: %d bytes", err, len(got))
	}
}

// RTMP's key reaches the server, and through the tunnel so does the server's own name.
func TestRTMPGetsItsKeyWithoutArguments(t *testing.T) {
	t.Parallel()
	connect := make(chan string, 1)
	server := serveTCP(t, false, func(c net.Conn) {
		handshake := make([]byte, 1+2*1536)
		handshake[0] = 3
		_, _ = c.Write(handshake)
		_, _ = io.ReadFull(c, handshake)
		var command []byte
		for b := []byte{0}; !strings.Contains(string(command), "fpad"); {
			if _, err := c.Read(b); err != nil {
				break
			}
			if b[0] != 0xc3 { // the header of a further chunk
				command = append(command, b[0])
			}
		}
		connect <- regexp.MustCompile(`rtmp://[\w.:/]+`).FindString(string(command))
	})
	for _, rules := range []Rules{{}, {Fenced: true, Own: "127.0.0.1"}} {
		reads(t, "rtmp://"+server+"/live/sport/"+secret, rules, "FFmpeg")
		if got := <-connect; got != "rtmp://"+server+"/live/sport" {
			t.Errorf("%v: tcUrl is %s", rules, got)
		}
	}
}

// A playlist and a filter play in the sandbox, also where their directory is closed for its keys.
func TestAnInputNamesTheFilesThatFFmpegNeeds(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"list.m3u8": playlistOf("a b.ts"), "a b.ts": "", "font.ttf": "", "other.key": ""} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for text, want := range map[string]string{"/list.m3u8": "[/a b.ts /list.m3u8 ]", "slate:/a b.ts": "[/a b.ts]",
		"args: -f lavfi -i color,drawtext=fontfile=/font.ttf:text=a": "[/font.ttf]"} {
		files := parsed(t, strings.Replace(text, "/", dir+"/", 1)).access().Files
		if got := strings.ReplaceAll(fmt.Sprint(files), dir, ""); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

// A camera that names its description by Content-Location does not redirect.
func TestOnlyALocationIsARedirect(t *testing.T) {
	got, err := io.ReadAll(&withoutRedirects{r: strings.NewReader("Content-Location: a\r\n")})
	if string(got) != "Content-Location_ a\r\n" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := io.ReadAll(&withoutRedirects{r: strings.NewReader("Content-Location: a\r\nLocation: b\r\n")}); err == nil {
		t.Error("a redirect passes")
	}
}

// A ticker stays on air when a script replaces its text.
func TestAFileThatIsReloadedMayBeReplaced(t *testing.T) {
	dir := t.TempDir()
	text := filepath.Join(dir, "ticker")
	if err := os.WriteFile(text, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for option, want := range map[string]bool{":reload=1": true, "": false} {
		in := parsed(t, "args: -f lavfi -i color,drawtext=textfile="+text+option)
		if files := in.access().Files; slices.Contains(files, dir) != want {
			t.Errorf("%q: %v", option, files)
		}
	}
}
