package node

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"weir/bench/fixture/keyserver"
	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

func wantOffAir(t *testing.T, err error, cause string) {
	t.Helper()
	if e, ok := errors.AsType[*api.Error](err); !ok || e.Reason != "off_air" || !strings.Contains(err.Error(), cause) {
		t.Fatalf("want a refusal because of %q, got %v", cause, err)
	}
	t.Log(err)
}

// joinsFleet starts an origin, and waits until it and the earlier ones know each other.
func (s *pairSite) joinsFleet(database string, earlier []*pairSite, lines ...string) {
	s.t.Helper()
	s.operated(append(lines, "database: '"+database+"'", fmt.Sprintf("fleet: {name: origin%d, listen: 127.0.0.1:0}", len(earlier)))...)
	for _, o := range append(earlier, s) {
		eventually(s.t, "the origins know each other", func() bool { return len(o.origin.Components().Others.EncryptionPeers()) == len(earlier) })
	}
}

func TestASecondOriginFetchesTheSecretOfTheFirst(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	a.operated()
	a.upload("pay", "encryption=cbcs", 1)
	a.getsScheme("/vod/pay", "cbcs")
	a.halt()
	a.operatedInPair()
	b.operatedInPair()
	b.getsScheme("/vod/pay", "cbcs")
	eventually(t, "the video is copied", func() bool { return b.counter(t, "weir_films") == 1 && b.counter(t, "weir_films_uncopied") == 0 })
	a.halt()
	b.halt()
	b.operatedInPair()
	b.getsScheme("/vod/pay", "cbcs")
}

// Two operators encrypt at the same moment, and a third origin comes later.
func TestAFleetMakesOneSecret(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	database := pgserver.Start(t).URL
	a, b, c := loneSite(t), loneSite(t), loneSite(t)
	a.joinsFleet(database, nil)
	b.joinsFleet(database, []*pairSite{a})
	pushClip(t, a.Addrs().Ingest, "", "news")
	var operators sync.WaitGroup
	for _, s := range []*pairSite{a, b} {
		operators.Go(func() {
			if _, err := s.SetEncryption(t.Context(), "channels", "news", "cbcs"); err != nil {
				t.Error(err)
			}
		})
	}
	operators.Wait()
	keyTags(t, a.Addrs().Viewers)
	c.joinsFleet(database, []*pairSite{a, b})
	for _, s := range []*pairSite{a, b, c} {
		eventually(t, "each origin has stored the secret", func() bool {
			text, _ := os.ReadFile(filepath.Join(s.dir, "store", "drm.secret"))
			return string(text) == a.origin.Components().Keys.Secret()+"\n"
		})
	}
}

// The first origin keeps its secret apart from the store, so it does not give that away.
func TestAnOriginWithoutTheSecretGetsNoEncryptedChannel(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	database := pgserver.Start(t).URL
	a, b := loneSite(t), loneSite(t)
	a.write("secret", strings.Repeat("5e", 32))
	a.joinsFleet(database, nil, "drm: {secret_file: "+filepath.Join(a.dir, "secret")+"}", "channels: {news: {encryption: cbcs}, pay: {encryption: cbcs}}")
	pushClip(t, a.Addrs().Ingest, "", "news")
	keyTags(t, a.Addrs().Viewers)
	b.joinsFleet(database, []*pairSite{a})
	eventually(t, "the fleet knows what the second origin lacks", func() bool {
		return strings.Contains(fmt.Sprint(a.origin.Components().Others.Fleet.CanSpare("origin0")), "origin1 lacks the secret")
	})
	for name, want := range map[string]string{"pay": "origin0", "free": "origin1"} {
		pushClip(t, b.Addrs().Ingest, "", name)
		if got := b.origin.Components().Others.Fleet.Placement(name).Origin; got != want {
			t.Errorf("%s is on %s", name, got)
		}
	}
	_, err := a.SetEncryption(t.Context(), "channels", "free", "cbcs")
	wantOffAir(t, err, "on origin origin1")
	_, err = b.SetEncryption(t.Context(), "all", "", "cbcs")
	wantOffAir(t, err, "origin0 has its secret in drm.secret_file")
	b.wantScheme("/live/free", "none")
}

func TestAChannelLeavesAnOriginWhoseKeyServerFails(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	database := pgserver.Start(t).URL
	join := func(away bool, earlier ...*pairSite) *pairSite {
		vendor := new(keyserver.Server)
		vendor.Away.Store(away)
		server := httptest.NewServer(vendor)
		t.Cleanup(server.Close)
		s := loneSite(t)
		s.write("auth", keyserver.Authorization)
		s.joinsFleet(database, earlier, "channels: {news: {encryption: cbcs}}",
			"drm: {key_server: {url: '"+server.URL+"/v2', header_file: "+filepath.Join(s.dir, "auth")+"}}")
		return s
	}
	a := join(true)
	pushClip(t, a.Addrs().Ingest, "", "news")
	pushClip(t, a.Addrs().Ingest, "", "free")
	eventually(t, "the key server fails", a.origin.Components().Keys.LacksKeyServer)
	b := join(false, a)
	eventually(t, "the encrypted channel moves", func() bool { return b.origin.Components().Others.Fleet.Placement("news").Origin == "origin1" })
	if got := b.origin.Components().Others.Fleet.Placement("free").Origin; got != "origin0" {
		t.Errorf("the clear channel is on %s", got)
	}
}

func TestEncryptionThatWouldEndAChannelIsRefused(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	vendor := new(keyserver.Server)
	vendor.Away.Store(true)
	server := httptest.NewServer(vendor)
	defer server.Close()
	s := loneSite(t)
	s.write("auth", keyserver.Authorization)
	s.operated("drm: {key_server: {url: '" + server.URL + "/v2', header_file: " + filepath.Join(s.dir, "auth") + "}}")
	pushClip(t, s.Addrs().Ingest, "", "news")
	s.getsScheme("/live/news", "none")
	_, err := s.SetEncryption(t.Context(), "all", "", "cbcs")
	wantOffAir(t, err, "channel news would go off the air, because the key server")
	_, err = s.Define(t.Context(), "news", map[string]any{"input": []string{}, "encryption": "cenc"})
	wantOffAir(t, err, "key server")
	_, err = s.ChangeSettings(t.Context(), api.SettingsRequest{Set: map[string]any{"channels.defaults.encryption": "cbcs"}})
	wantOffAir(t, err, "key server")
	if got := api.FieldsOf(err); len(got) != 1 || got[0].Field != "channels.defaults.encryption" {
		t.Errorf("the refusal is about %v", got)
	}
	s.wantScheme("/live/news", "none")
	if got := s.origin.Components().Keys.Warnings(); got != nil {
		t.Errorf("a refusal leaves %q", got)
	}
	vendor.Away.Store(false)
	if _, err := s.SetEncryption(t.Context(), "channels", "news", "cbcs"); err != nil {
		t.Fatal(err)
	}
	s.wantScheme("/live/news", "cbcs")

	_, segments := filmFolder(1, 4096)
	base, list := "http://"+s.Addrs().Ingest+"/ingest/relay/", "#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n"
	for i, data := range segments {
		push(t, fmt.Sprint(base, i, ".ts"), "", []byte(data))
		list += fmt.Sprint("#EXTINF:4,\n", i, ".ts\n")
	}
	push(t, base+"index.m3u8", "", []byte(list))
	s.getsScheme("/live/relay", "none")
	_, err = s.SetEncryption(t.Context(), "channels", "relay", "aes-128")
	wantOffAir(t, err, "cannot be encrypted")
}

func TestACodecThatNoNodeHasIsRefused(t *testing.T) {
	tier.Long(t)
	tier.FFmpegWith(t, "encoder", "libx265")
	withoutHEVC := filepath.Join(t.TempDir(), "ffmpeg")
	const script = "#!/bin/sh\ncase \"$*\" in *-encoders) ffmpeg \"$@\" | grep -v libx265;; *) exec ffmpeg \"$@\";; esac\n"
	if err := os.WriteFile(withoutHEVC, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	run := func(program, database string) *running {
		c := guardedOrigin(t)
		c.Encoder.FFmpeg, c.Encoder.Hardware, c.Ingest.RTMP = program, "off", "127.0.0.1:0"
		c.Database, c.Fleet.Listen = database, "127.0.0.1:0"
		return startOrigin(t, c)
	}
	define := func(r *running, more map[string]any) error {
		more["input"], more["ladder"] = "publish", "240p"
		c, err := api.New(api.Options{URL: "http://" + r.Addrs().Admin, Token: adminToken})
		if err == nil {
			_, err = c.Define(t.Context(), "news", more)
		}
		return err
	}
	database := pgserver.Start(t).URL
	first := run(withoutHEVC, database)
	for _, r := range []*running{run(withoutHEVC, ""), first} {
		if err := define(r, map[string]any{}); err != nil {
			t.Fatal(err)
		}
		next := *r.origin.Config().Get()
		next.Channels.Defaults.Codec = "hevc"
		eventually(t, "hevc is refused as the default", func() bool { return r.origin.Components().Transcoder.CheckConfig(&next) != nil })
		wantOffAir(t, define(r, map[string]any{"codec": "hevc"}), "FFmpeg without libx265")
	}
	second := run("ffmpeg", database)
	eventually(t, "the fleet has the codec", func() bool { return first.origin.Components().Others.Fleet.CanEncode("news", "hevc") == nil })
	if err := define(first, map[string]any{"codec": "hevc"}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the channel moves to the origin that has it", func() bool { return second.origin.Components().Others.Fleet.Encodes("news") })
}
