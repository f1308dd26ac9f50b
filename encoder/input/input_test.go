package input

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// What operators write, and the arguments that FFmpeg gets.
func TestInputsAsTheyAreWritten(t *testing.T) {
	f := func(text string, kind Kind, want string) {
		t.Helper()
		in, err := Parse(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			return
		}
		if got := strings.Join(in.source, " "); got != want || in.Kind != kind {
			t.Errorf("%s: %s %s\nwant %s %s", text, in.Kind, got, kind, want)
		}
	}
	const ts = "-f mpegts -scan_all_pmts 0 -fpsprobesize 0 "
	const fifo = "fifo_size=100000&overrun_nonfatal=1"
	f("udp://239.1.1.1:5000", UDP, ts+"-i udp://239.1.1.1:5000?"+fifo)
	f("  UDP://@239.1.1.1:5000 ", UDP, ts+"-i udp://239.1.1.1:5000?"+fifo)
	f("udp://10.0.0.1@232.1.1.1:5000", UDP, ts+"-i udp://232.1.1.1:5000?sources=10.0.0.1&"+fifo)
	f("udp://232.1.1.1:5000?sources=10.0.0.1,10.0.0.2&interface=eth1&program=3", UDP, ts+"-i udp://232.1.1.1:5000?sources=10.0.0.1,10.0.0.2&localaddr=eth1&"+fifo)
	f("udp://239.1.1.1:5000?fifo_size=5", UDP, ts+"-i udp://239.1.1.1:5000?fifo_size=5")
	f("udp://[ff15::1]:5000", UDP, ts+"-i udp://[ff15::1]:5000?"+fifo)
	f("udp://:5000", UDP, ts+"-i udp://:5000?"+fifo)
	f("rtp://@239.1.1.1:5004?interface=eth1", RTP, "-protocol_whitelist rtp,udp -analyzeduration 2000000 -i rtp://239.1.1.1:5004?localaddr=eth1")

	f("srt://:9000", SRT, ts+"-i srt://:9000?mode=listener")
	f("srt://10.0.0.1:9000?latency=200000", SRT, ts+"-i srt://10.0.0.1:9000?latency=200000")
	f("srt://10.0.0.1:9000?latency=200&peerlatency=90000", SRT, ts+"-i srt://10.0.0.1:9000?latency=200000&peerlatency=90000")
	f("srt://[2001:db8::1]:9000?mode=caller", SRT, ts+"-i srt://[2001:db8::1]:9000?mode=caller")
	// Neither a + nor a %26 nor the # of an access control stream id reaches the other side in FFmpeg's URL.
	f("srt://h:9000?passphrase=one+two%26three&streamid=#!::r=live/news,m=request&mode=caller", SRT, ts+"-passphrase one+two&three -srt_streamid #!::r=live/news,m=request -i srt://h:9000?mode=caller")

	const rtmp = "-rtmp_live live -fpsprobesize 0 -analyzeduration 1500000 -i "
	f("rtmp://host/live/news", RTMP, rtmp+"rtmp://host/live/news")
	f("RTMP://host:1935/live/news?a=b&&program=2&c=%zz", RTMP, rtmp+"rtmp://host:1935/live/news?a=b&&program=2&c=%zz")
	f("rtsp://admin:p%40ss@10.0.0.7/ch0", RTSP, "-rtsp_flags prefer_tcp -fpsprobesize 0 -analyzeduration 2000000 -i rtsp://admin:p%40ss@10.0.0.7/ch0")
	f("rtsp://admin:p@ss@10.0.0.7/ch0", RTSP, "-rtsp_flags prefer_tcp -fpsprobesize 0 -analyzeduration 2000000 -i rtsp://admin:p%40ss@10.0.0.7/ch0")
	f("https://host/a b.ts?x=1&&program=5", HTTP, "-analyzeduration 2000000 -i https://host/a%20b.ts?x=1&&program=5")
	f("HTTP://host/Live.M3U8?x=1", HLS, "-i http://host/Live.M3U8?x=1")

	f("/srv/film.mp4", File, "-i file:/srv/film.mp4")
	f("my film 50%.mp4", File, "-i file:my film 50%.mp4")
	f(`C:\films\a.mp4`, File, `-i file:C:\films\a.mp4`)
	f("file:news:evening.mp4", File, "-i file:news:evening.mp4")
	f("./news:evening.mp4", File, "-i file:./news:evening.mp4")
	f("file:///srv/a%20film.mp4", File, "-i file:/srv/a film.mp4")
	f("file:///srv/50%.mp4", File, "-i file:/srv/50%.mp4")
	f("Loop: film.mp4", Loop, "-stream_loop -1 -i file:film.mp4")
	f("loop:file:///srv/film.mp4", Loop, "-stream_loop -1 -i file:/srv/film.mp4")

	f("Test", Test, strings.Join(testSource(1280, 720, 25), " "))
	f("test:320X180@50", Test, strings.Join(testSource(320, 180, 50), " "))
	f("SLATE", Slate, "")
	f("publish", Publish, "")
	f("slate:/srv/logo.PNG", Slate, "-loop 1 -framerate 25 -i file:/srv/logo.PNG")
	f("v4l2:/dev/video0", Device, "-f v4l2 -i /dev/video0")
	f(`args: -f lavfi -i "testsrc2=size=64x64, format=yuv420p" -vf 'a b'\ c`, Args, `-f lavfi -i testsrc2=size=64x64, format=yuv420p -vf a b c`)
	f(`args: -i "C:\a \"b\".mp4"`, Args, `-i C:\a "b".mp4`)
}

// An error tells what is allowed, and never a password.
func TestInputsThatAreRefused(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		in, err := Parse(text)
		switch {
		case err == nil:
			t.Errorf("%s is taken: %v", text, in.source)
		case !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2"):
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
	f("", "allowed is a URL")
	f("a\nb", "allowed is a URL")
	f("news:evening.mp4", "written file:news:")
	f("ftp://me:hunter2@host/a.mp4", "ftp: is no protocol that is read: allowed is a URL")
	f("my-cam://me:hunter2@host/", "allowed is a URL")
	f("//me:hunter2@host://x", "allowed is a URL")
	f("srt//me:hunter2@host:9000", "no protocol that is read")
	f("rtsp://me:hunter2@ho%st/", "allowed is a URL")
	f("rtmp://me:hunter2/x@host/", "%2F")
	f("rtsp://", "names no host")
	f("rtsp:cam/1", "names no host")
	f("srt://host?passphrase=hunter2hunter2", "names no port")
	f("srt://host:0?passphrase=hunter2hunter2", "1 to 65535")
	f("srt://host:70000", "1 to 65535")
	f("srt://host:9000?passphrase=hunter2", "10 to 79")
	f("udp://239.1.1.1:5000?program=x", "program=")
	f("udp://239.1.1.1:5000?program=-1", "program=")
	f("udp://eth0@239.1.1.1:5000", "address of the sender")
	f("loop:", "names no file")
	f("loop:http://me:hunter2@host/a.mp4", "no URL")
	f("test:00x00", "at least 16")
	f("test:big", "test:1920x1080@50")
	f("v4l2:", "/dev/video0")
	f("args: -f v4l2", "no -i")
	f("args: -f v4l2 -i", "no -i")
	f("args: -i 'x", "quote")
}

// The settings of a channel show no secret, and the rest stays legible, also where a host or a user is called as
// the password.
func TestSecretsAreHidden(t *testing.T) {
	f := func(text, want string, secrets ...string) {
		t.Helper()
		in, err := Parse(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			return
		}
		if got := in.Editable(); got != want {
			t.Errorf("%s is shown as\n%s, want\n%s", text, got, want)
		}
		masked := strings.Join(in.Mask(in.source), " ")
		for _, s := range secrets {
			if !slices.Contains(in.Secrets(), s) {
				t.Errorf("%s: secrets %q, want %q", text, in.Secrets(), s)
			}
			if len(s) > 5 && strings.Contains(masked, s) {
				t.Errorf("%s: FFmpeg is shown with %s", text, masked)
			}
		}
	}
	f("rtsp://cam:cam@cam.example/ch0", "rtsp://cam:***@cam.example/ch0", "cam")
	f("rtsp://admin:p%40ssword@10.0.0.7/ch0", "rtsp://admin:***@10.0.0.7/ch0", "p%40ssword", "p@ssword")
	f("rtsp://admin:p@ssword@10.0.0.7/ch0", "rtsp://admin:***@10.0.0.7/ch0", "p%40ssword", "p@ssword")
	f("rtsp://admin:12/34567@10.0.0.7/ch0", "rtsp://admin:***@10.0.0.7/ch0", "12/34567")
	f("rtsp://admin:12#34567@10.0.0.7/ch0", "rtsp://admin:***@10.0.0.7/ch0", "12#34567")
	f("rtsp://10.0.0.7:554/user=admin&password=geheim&channel=1", "rtsp://10.0.0.7:554/user=***&password=***&channel=1", "geheim")
	f("http://host.example:8080/@news/a.ts?token=abcdef&e=5&abcdef=1", "http://host.example:8080/@news/a.ts?token=***&e=5&abcdef=1")
	f("http://h/a.ts?user=a&pwd=abcdef", "http://h/a.ts?user=***&pwd=***", "abcdef")
	f("rtsp://h/media.amp?videocodec=H264&transport=tcp&token=12&key=video", "rtsp://h/media.amp?videocodec=H264&transport=tcp&token=***&key=***", "12", "video")
	f("http://h/a.ts?c2VjcmV0c2VjcmV0", "http://h/a.ts?***", "c2VjcmV0c2VjcmV0")
	f("srt://h:9000?streamid=#!::u=me,s=geheim&passphrase=geheimgeheim", "srt://h:9000?streamid=***&passphrase=***", "geheimgeheim", "#!::u=me,s=geheim")
	f("rtmp://h/live/abcd-efgh-ijkl-mnop?x=1", "rtmp://h/live/***?x=1", "abcd-efgh-ijkl-mnop")
	f("rtmp://h/live/abcd;efgh&ijkl#mnop/", "rtmp://h/live/***", "abcd;efgh&ijkl#mnop/")
	f("rtmp://h/live/news", "rtmp://h/live/news")
	f(`args: -headers "Authorization: Basic geheim" -i http://a:geheim@h/ -decryption_key 'ge heim'`, "args: -headers *** -i http://a:***@h/ -decryption_key ***", "Authorization: Basic geheim", "geheim", "ge heim")
}

// Whatever is written, and whether it is taken or refused, the secrets in it are not shown.
func FuzzSecrets(f *testing.F) {
	f.Add("rtsp://admin:", "hunter2", "@10.0.0.7/ch0?user=a")
	f.Add("srt://h:9000?streamid=#!::r=a&passphrase=", "hunter2hunter2", "&mode=caller")
	f.Add("rtmp://h/live/", "abcd-efgh-ijkl-mnop", "?a=b&c")
	f.Add("http://h:80/x.m3u8?token=", "a%2fb", "&e=1")
	f.Add("args: -headers '", "Cookie: a", "' -i http://a:b@h/")
	f.Add("http://h/a|User-Agent=P&Cookie=", "a%3Dhunter2", "&Referer=http://r/")
	f.Add("udp://@239.1.1.1:5000?", "sources", "=10.0.0.1")
	f.Fuzz(func(t *testing.T, before, secret, after string) {
		text := strings.TrimSpace(before + secret + after)
		in, err := Parse(text)
		if err != nil {
			for _, s := range secretsOf([]string{text}) {
				if len(s) > 5 && strings.Count(text, s) == 1 && strings.Contains(err.Error(), s) && !strings.Contains(Forms, s) {
					t.Errorf("%q: %v", text, err)
				}
			}
			return
		}
		shown, masked := in.String()+"\x00"+in.Editable(), strings.Join(in.Mask(in.source), "\x00")
		for _, s := range in.Secrets() {
			if len(s) < 4 || strings.Contains(s, "*") || strings.Count(text, s) != 1 {
				continue
			}
			if strings.Contains(shown, s) {
				t.Errorf("%q is shown as %q with the secret %q", text, shown, s)
			}
			if plain := strings.Join(in.source, "\x00"); strings.Count(plain, s) == 1 && strings.Contains(masked, s) {
				t.Errorf("%q is masked as %q with the secret %q", text, masked, s)
			}
		}
	})
}

// The clock of a test pattern has the date of its first frame, and goes on by its frames.
func TestTheClockOfATestPattern(t *testing.T) {
	in, err := Parse("test:320x180@30")
	if err != nil {
		t.Fatal(err)
	}
	at := time.Date(2026, 12, 31, 21, 0, 1, 500e6, time.FixedZone("", 3600))
	if got := in.Clock(at).source[3]; !strings.HasPrefix(got, `testsrc2=size=320x180:rate=30,drawtext=text='%{pts\:gmtime\:72001.500\:%H`) {
		t.Error(got)
	}
	if strings.Contains(in.source[3], "drawtext") {
		t.Error("the input itself was changed")
	}
}
