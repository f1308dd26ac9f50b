package apps

import (
	"strings"
	"testing"

	"weir/internal/transport/web"
)

// Viewers on Android can choose a commentary, and Apple's devices play HEVC, from the same list as all others.
func TestEachPlayerIsLedToTheFormThatSuitsIt(t *testing.T) {
	r := newRig(t)
	f := func(agent, target, want string) {
		t.Helper()
		raw, query, _ := strings.Cut(strings.ReplaceAll(target, "PASS", escape(password)), "?")
		path, sent, err := web.ParsePath(raw)
		if err != nil {
			t.Fatal(err)
		}
		req, got := &web.Request{Method: "GET", Path: path, Sent: sent, Query: query, Header: web.NewHeader("User-Agent", agent)}, ""
		if kind := r.KindOf(req); kind != None {
			got = r.text(r.Respond(t.Context(), kind, req))
		}
		if got != want {
			t.Errorf("%s gets %q for %s, want %q", agent, got, target, want)
		}
	}
	for _, agent := range []string{
		"IPTV/1.0 (Linux;Android 11) AndroidXMedia3/1.8.0",
		"IPTV/1.0 (Linux;Android 9) ExoPlayerLib/2.19.1",
		"Dalvik/2.1.0 (Linux; U; Android 11; AFTKA Build/RS8149)",
		"AppleCoreMedia/1.0.0.22D72 (Apple TV; U; CPU OS 18_3 like Mac OS X; en_us)",
	} {
		f(agent, "/s/all/live/red-0/ts.m3u8", "to /s/all/live/red-0/steady.m3u8")
		f(agent, "/live/red-0/ts.m3u8?token=a.b.c", "to /live/red-0/steady.m3u8?token=a.b.c")
		f(agent, "/s/all/live/red-0/@1795637700-1795639500/ts.m3u8", "to /s/all/live/red-0/@1795637700-1795639500/index.m3u8")
		f(agent, "/t/a.b.c/vod/red-video-0/ts.m3u8", "to /t/a.b.c/vod/red-video-0/index.m3u8")
		f(agent, "/live/all/PASS/1.m3u8", "to "+site+"/s/all/live/red-0/steady.m3u8")
		f(agent, "/s/all/live/red-0/720p/ts.m3u8", "")
	}
	for _, agent := range []string{"", "VLC/3.0.20 LibVLC/3.0.20", "Kodi/20.2 (Linux; Android 11.0; AFTKA Build/RS8149) Android/11.0.0"} {
		f(agent, "/s/all/live/red-0/ts.m3u8", "")
		f(agent, "/live/all/PASS/1.m3u8", "to "+site+"/s/all/live/red-0/ts.m3u8")
	}
}

func TestAnAccountWithAnEncryptedChannelIsOfferedOnlyHLS(t *testing.T) {
	r := newRig(t, "/live/red-128")
	r.id("/live/red-128/") // an edge with subscribers has the lineup
	r.has(r.api("red", ""), `"allowed_output_formats":["m3u8"]`)
	r.has(r.api("blue", ""), `"allowed_output_formats":["m3u8","ts"]`)
}
