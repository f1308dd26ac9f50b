package node

import (
	"archive/tar"
	"bytes"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// schemeAt returns how the origin has encrypted a title's playlist, or "none", or the status of its refusal.
func (o operator) schemeAt(title string) string {
	o.t.Helper()
	resp, err := http.Get("http://" + o.Addrs().Viewers + title + "/index.m3u8")
	if err != nil {
		o.t.Fatal(err)
	}
	defer resp.Body.Close()
	if scheme := resp.Header.Get("Weir-Encryption"); scheme != "" {
		return scheme
	} else if resp.StatusCode != http.StatusOK {
		return fmt.Sprint(resp.StatusCode)
	}
	return "none"
}

func (o operator) wantScheme(title, want string) {
	o.t.Helper()
	if got := o.schemeAt(title); got != want {
		o.t.Errorf("%s has %s, want %s", title, got, want)
	}
}

func (o operator) getsScheme(title, want string) {
	o.t.Helper()
	eventually(o.t, title+" has "+want, func() bool { return o.schemeAt(title) == want })
}

// upload makes a video of the clip's first segments, and returns when it is published.
func (o operator) upload(name, query string, segments int) {
	o.t.Helper()
	var folder bytes.Buffer
	files, list := tar.NewWriter(&folder), "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:2\n#EXT-X-MAP:URI=\"init.mp4\"\n"
	add := func(file string, data []byte) {
		if data == nil {
			data, _ = os.ReadFile("../bench/clip/144p/" + file) // the job fails without it
		}
		_ = files.WriteHeader(&tar.Header{Name: file, Size: int64(len(data)), Mode: 0o600})
		_, _ = files.Write(data)
	}
	for i := range segments {
		add(fmt.Sprint(i, ".m4s"), nil)
		list += fmt.Sprint("#EXTINF:2,\n", i, ".m4s\n")
	}
	add("init.mp4", nil)
	add("index.m3u8", []byte(list+"#EXT-X-ENDLIST\n"))
	_ = files.Close()
	if status := push(o.t, "http://"+o.Addrs().Admin+api.AssetsPath+"/"+name+"?"+query, adminToken, folder.Bytes()); status != http.StatusAccepted {
		o.t.Fatalf("the upload is %d", status)
	}
	eventually(o.t, name+" is published", func() bool { j, _ := o.Job(o.t.Context(), name); return j.State == api.JobDone })
}

// A video is encrypted from its first moment on, and stays so when it is replaced, when its series is renamed, and after a restart.
func TestAVideoKeepsItsEncryption(t *testing.T) {
	tier.LongIfRaced(t)
	t.Parallel()
	s, ctx := loneSite(t), t.Context()
	s.operated()
	if _, err := s.Submit(ctx, api.JobRequest{Film: "sintel", Size: 1, Encryption: "cbcs"}); err != nil {
		t.Fatal(err)
	}
	if all, err := s.Encryptions(ctx); err != nil || all.Total != 1 || all.Titles[0].Name != "sintel" {
		t.Errorf("before the upload: %+v, %v", all, err)
	}
	s.upload("sintel", "replace=true", 2)
	s.wantScheme("/vod/sintel", "cbcs")
	_, err := s.Submit(ctx, api.JobRequest{Film: "sintel", Size: 1, Encryption: "none"})
	wantReason(t, err, "film_exists")
	_, err = s.Submit(ctx, api.JobRequest{Film: "other", Size: 1, Encryption: "AES"})
	wantReason(t, err, "bad_request", "encryption")
	s.upload("sintel", "replace=true", 3)
	s.wantScheme("/vod/sintel", "cbcs")

	if !s.encrypt("series", "Dragons", "cenc").Absent || !s.encrypt("channels", "sintel", "").Absent || s.encrypt("videos", "sintel", "cbcs").Absent {
		t.Error("the API does not say which names are unknown, and may be misspelt")
	}
	for name, query := range map[string]string{"pilot": "encryption=none", "finale": ""} {
		s.upload(name, query, 2)
		if _, err := s.EditListing(ctx, "film", name, api.Listing{FactChanges: api.FactChanges{Series: new("DRAGONS")}}); err != nil {
			t.Fatal(err)
		}
	}
	if status := say(t, "PATCH", "http://"+s.Addrs().Admin+api.SeriesPath+"/dragons", adminToken, `{"title": "Wyrms"}`, nil); status != http.StatusOK {
		t.Fatal(status)
	}
	s.halt()
	s.operated()
	s.wantScheme("/vod/sintel", "cbcs")
	s.wantScheme("/vod/pilot", "none")
	s.wantScheme("/vod/finale", "cenc")
	if all, err := s.AssetsAndFilms(ctx); err != nil || all.Films[0].Encryption != "cenc" || all.Films[1].Encryption != "" {
		t.Errorf("the list is %+v, %v", all, err)
	}
	s.upload("finale", "replace=true", 3)
	if _, err := s.ResetListing(ctx, "film", "finale"); err != nil {
		t.Fatal(err)
	}
	s.wantScheme("/vod/finale", "cenc")
}

// A reload encrypts a running channel, stops its output, and protects the channel that reads it. Deleting its entry discloses nothing.
func TestAReloadEncryptsAChannelAndWhatIsMadeOfIt(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	target, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	s, _ := newPairSites(t)
	s.store = ", dir: store, keep_free: 16MiB"
	s.start(pairKey)
	base, _ := os.ReadFile(filepath.Join(s.dir, "origin.yaml"))
	reload := func(channels string) {
		t.Helper()
		s.write("origin.yaml", string(base), "channels: {"+channels+"}")
		if done, err := s.running.Reload(); err != nil || len(done.Restart) > 0 {
			t.Fatalf("%+v, %v", done, err)
		}
	}
	outputIs := func(state, why string) {
		t.Helper()
		eventually(t, "the output is "+state, func() bool {
			c, _ := s.Channel(t.Context(), "news")
			return len(c.Outputs) == 1 && c.Outputs[0].State == state && strings.Contains(c.Outputs[0].Error, why)
		})
	}
	pushClip(t, s.Addrs().Ingest, "", "news")
	s.getsScheme("/live/news", "none")
	news := fmt.Sprintf("news: {encryption: cbcs, outputs: 'udp://%s'", target.LocalAddr())
	reload(news + "}, copy: {on_air: false, input: [test, 'http://" + s.Addrs().Viewers + "/live/news/index.m3u8']}")
	s.wantScheme("/live/news", "cbcs")
	outputIs(api.Failing, "channels.news.clear_outputs")
	if e := s.encrypt("channels", "copy", "none"); e.Encryption != "cbcs" || e.From != "channel news" {
		t.Errorf("the channel that falls back to it: %+v", e)
	}
	_, err = s.SetEncryption(t.Context(), "channels", "news", "none")
	wantReason(t, err, "configured", "encryption")
	reload(news + ", clear_outputs: true}")
	outputIs(api.Pushing, "")
}

// The assets and the past of a channel stay encrypted when the operator deletes its entry.
func TestADeletedEntryDisclosesNothing(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := loneSite(t)
	s.operated("channels: {news: {encryption: cenc, dvr: 1h}}")
	pushClip(t, s.Addrs().Ingest, "", "news")
	s.getsScheme("/live/news", "cenc")
	if _, err := s.MakeAsset(t.Context(), api.AssetRequest{Asset: "bulletin", Channel: "news", End: time.Now().Add(time.Minute)}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the entry is remembered", func() bool {
		r, _ := s.origin.Components().Records.Get(t.Context(), "encryption", "former/live/news")
		return r.Value != nil
	})
	s.halt()
	s.operated()
	s.wantScheme("/vod/bulletin", "cenc")
	s.encrypt("channels", "news", "")
	s.wantScheme("/vod/bulletin", "none")
}

// What one origin is told, by its API or only in its own config file, holds on the other.
func TestEncryptionHoldsAlikeOnAllOrigins(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const differs = "catalog: {films: [{name: filed, encryption: cenc}]}"
	both := func(t *testing.T, a, b *pairSite) {
		for _, name := range []string{"filed", "sintel"} {
			b.upload(name, "", 2)
			a.getsScheme("/vod/"+name, map[string]string{"filed": "cenc", "sintel": "none"}[name])
		}
		b.getsScheme("/vod/filed", "cenc")
		a.encrypt("videos", "sintel", "cbcs")
		b.getsScheme("/vod/sintel", "cbcs")
		// A schedule reads the clear media of an asset, wherever that is.
		pushClip(t, a.Addrs().Ingest, "", "news")
		b.encrypt("channels", "news", "cbcs")
		a.getsScheme("/live/news", "cbcs")
		if _, err := a.MakeAsset(t.Context(), api.AssetRequest{Asset: "bulletin", Channel: "news", End: time.Now().Add(time.Minute)}); err != nil {
			t.Fatal(err)
		}
		b.schedule("reruns", "0", "bulletin")
		for _, s := range []*pairSite{a, b} {
			s.awaitAiring("reruns", "bulletin")
			s.getsScheme("/live/reruns", "cbcs")
		}
	}
	t.Run("pair", func(t *testing.T) {
		t.Parallel()
		a, b := newPairSites(t)
		a.operatedInPair(differs)
		b.operatedInPair()
		b.becomes("in_sync", "the encryption of video filed is none here and cenc there")
		both(t, a, b)

		b.halt()
		a.encrypt("videos", "sintel", "aes-128")
		a.delay.Store(int64(100 * time.Millisecond))
		b.operatedInPair()
		if got := b.schemeAt("/vod/sintel"); got != "aes-128" && got != "503" {
			t.Errorf("an origin that has missed a change serves %s at its start", got)
		}
	})
	t.Run("fleet", func(t *testing.T) {
		t.Parallel()
		url, secret := pgserver.Start(t).URL, filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(secret, []byte(pairKey), 0o600); err != nil {
			t.Fatal(err)
		}
		a, b := loneSite(t), loneSite(t)
		for i, s := range []*pairSite{a, b} {
			s.operated([]string{differs, ""}[i], "database: "+url, fmt.Sprintf("fleet: {name: origin%d, listen: 127.0.0.1:0}", i+1), "drm: {secret_file: "+secret+"}")
		}
		both(t, a, b)
	})
}

// The log, /-/ready and the API name a channel that cannot be encrypted, and viewers receive none of its media.
func TestAChannelThatCannotBeEncryptedIsReported(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := loneSite(t)
	s.operated("channels: {news: {encryption: cbcs}}")
	_, segments := filmFolder(1, 4096)
	base, list := "http://"+s.Addrs().Ingest+"/ingest/news/", "#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n"
	for i, data := range segments {
		push(t, fmt.Sprint(base, i, ".ts"), "", []byte(data))
		list += fmt.Sprint("#EXTINF:4,\n", i, ".ts\n")
	}
	push(t, base+"index.m3u8", "", []byte(list))
	eventually(t, "the channel has a problem", func() bool {
		all, _ := s.FindChannels(t.Context(), url.Values{"state": {api.WithProblems}})
		return all.Total == 1 && strings.Contains(strings.Join(all.Channels[0].Problems, ""), "It is not served")
	})
	_, ready := ask(t, "GET", "http://"+s.Addrs().Admin+"/-/ready")
	if !strings.Contains(ready, "channels.news.encryption") || strings.Count(s.log.String(), "a channel cannot be encrypted") != 1 ||
		!strings.Contains(s.log.String(), "channels.news.encryption") || s.counter(t, "weir_origin_unencryptable_channels") != 1 {
		t.Errorf("%s\n%s", ready, s.log)
	}
	w := newCrawler(t)
	w.samples = [][]byte{[]byte(segments[0]), []byte(segments[2])}
	if clear, encrypted := w.walk(s.running, "/live/news/index.m3u8"); len(clear)+len(encrypted) > 0 {
		t.Errorf("viewers receive %q and %q", clear, encrypted)
	}
}
