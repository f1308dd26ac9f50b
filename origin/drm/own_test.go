package drm

import (
	"encoding/base64"
	"encoding/json"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/media"
	"weir/internal/protocol/contentkey"
	"weir/internal/transport/web"
)

func TestKeysRotateAndNewSettingsLeaveThePastAsItIs(t *testing.T) {
	atSite(t, func(s *site) {
		a, b, past := s.start(), s.start(), history{}
		video := a.key(sintel, media.HD)
		if n := past.watch(5*time.Minute, a, b); n != 5 || a.key(news, media.HD).Rotation != time.Minute || video.Rotation != 0 || a.key(news, media.AudioTrack) != a.key(news, media.UHD) {
			s.Errorf("%d rotations, or audio has a key of its own", n)
		}
		a.reload(func(c *Settings) { c.Rotate = 20 * time.Second })
		past.watch(time.Minute, a, b)
		if n := past.watch(time.Minute, a, b); n != 3 || b.key(sintel, media.HD).Secret != video.Secret {
			s.Errorf("%d rotations, or the video has another key", n)
		}
		a.warns()
		b.warns("drm.rotate", "another origin")
		b.reload(func(c *Settings) { c.Rotate, c.Layout = 0, Quality })
		past.watch(time.Minute, a, b)
		seen := map[[16]byte]bool{}
		for _, title := range []string{news, sintel} {
			for _, kind := range []media.TrackType{media.AudioTrack, media.SD, media.HD, media.UHD} {
				seen[a.key(title, kind).Secret] = true
			}
		}
		if n := past.watch(3*time.Minute, a, b); n != 0 || len(seen) != 8 {
			s.Errorf("%d rotations, %d keys", n, len(seen))
		}
		if former := a.withKeyID(sintel, video.KeyID); former == nil || former.Secret != video.Secret {
			s.Error("those who are watching the video lose its key")
		}
		a.stop()
		b.stop()
		time.Sleep(formerFor)
		c := s.start()
		past.holds(c)
		if c.withKeyID(sintel, video.KeyID) != nil {
			s.Error("the video keeps its former key for ever")
		}
	})
}

func TestALostOrOtherSecretIsNamedAndNeverReplacedSilently(t *testing.T) {
	atSite(t, func(s *site) {
		a := s.start()
		key, date := a.key(news, media.HD), time.Now()
		text, err := os.ReadFile(s.file)
		if info, _ := os.Stat(s.file); err != nil || info.Mode() != 0o600 || os.Remove(s.file) != nil {
			s.Fatal(err, info)
		}
		time.Sleep(2 * tick)
		a.warns("only until this origin restarts", s.file, "does not exist")
		a.key(news, media.HD)
		a.stop()

		b, id := s.start(), a.plan.Load().Secret
		b.refuses(news)
		b.warns("are not served", s.file, id)
		if !strings.Contains(b.WhyUnserved(news), "drm.secret_file") {
			s.Error("the channel has no problem")
		}
		if _, err := os.Stat(s.file); err == nil || !strings.Contains(s.logged(), "has no key\" channel=news") {
			s.Errorf("the file was made again, or the log does not name the channel:\n%s", s.logged())
		}
		for _, content := range []string{"another origin's secret", string(text)} {
			b.refuses(news)
			if err := os.WriteFile(s.file, []byte(content), 0o600); err != nil {
				s.Fatal(err)
			}
			time.Sleep(2 * tick)
			if content != string(text) {
				b.warns("are not served", "backup made before weir secret replace content", "secrets.json")
			}
		}
		b.warns()
		if b.key(news, media.HD, date).Secret != key.Secret {
			s.Error("the restored file gives other keys")
		}

		b.reload(func(c *Settings) { c.Secret.Replaces = id })
		time.Sleep(2 * tick)
		b.warns("drm.replaces_secret", "still in use", s.file)
		os.Remove(s.file)
		time.Sleep(2 * tick)
		b.warns()
		if b.key(news, media.HD, date).KeyID == key.KeyID || strings.Contains(s.logged(), strings.TrimSpace(string(text))) {
			s.Error("a new secret keeps the names of segments, or the log has the secret")
		}
	})
}

// licensed returns the IDs of the keys in the licence for one.
func (m *machine) licensed(id media.KeyID) (all []media.KeyID) {
	m.Helper()
	body := strings.NewReader(`{"kids":["` + base64.RawURLEncoding.EncodeToString(id[:]) + `"]}`)
	resp, err := m.ToOperators(nil).Serve(m.Context(), &web.Request{Method: "POST", Path: news + "/" + contentkey.LicenseName, Body: body})
	if err != nil {
		m.Fatal(err)
	}
	var licence struct{ Keys []struct{ Kid string } }
	if err := json.NewDecoder(web.NewReader(m.Context(), resp.Body, 0)).Decode(&licence); err != nil {
		m.Fatal(err)
	}
	for _, key := range licence.Keys {
		raw, _ := base64.RawURLEncoding.DecodeString(key.Kid)
		all = append(all, media.KeyID(raw))
	}
	return all
}

// Shaka fails with error 4012 if its MPD names a key within half a second after a licence that lacks it.
func TestAViewerWhoStartsAtARotationHasTheNextKey(t *testing.T) {
	atSite(t, func(s *site) {
		const period = 10 * time.Minute
		m := s.start(func(c *Settings) { c.Rotate, c.Layout = period, AudioVideo })
		for range 2 * period / time.Second {
			time.Sleep(time.Second)
			for _, kind := range []media.TrackType{media.AudioTrack, media.HD} {
				// The dates of the newest segments may be somewhat behind the clock.
				first, next := m.key(news, kind, time.Now().Add(-5*time.Second)), m.key(news, kind, time.Now().Add(time.Second))
				got := m.licensed(first.KeyID)
				if !slices.Contains(got, first.KeyID) || !slices.Contains(got, next.KeyID) {
					s.Fatalf("at %v the licence for %v has %v, and the next MPD names %v", time.Now(), first.KeyID, got, next.KeyID)
				}
				if fromRotation := time.Since(time.Now().Round(period)).Abs(); fromRotation > time.Minute && len(got) > 1 {
					s.Fatalf("a licence has another key %v from a rotation", fromRotation)
				}
			}
		}
		if past := m.key(news, media.HD, time.Now().Add(-2*period)); len(m.licensed(past.KeyID)) > 1 {
			s.Error("a key of the past leads to later ones")
		}
	})
}

func TestOnlyEdgesReceiveKeysAndOnlyThoseOfTheTitle(t *testing.T) {
	atSite(t, func(s *site) {
		m := s.start()
		key, date := m.key(news, media.HD), time.Now()
		edge := []string{contentkey.RequestField, "1", "CDN-Loop", "weir; node=edge1"}
		ask := func(want int, from, path string, header ...string) {
			s.Helper()
			req := &web.Request{Method: "GET", Path: path, Header: web.NewHeader(header...), Remote: netip.MustParseAddrPort(from + ":1")}
			resp, err := m.ToEdges(nil).Serve(s.Context(), req)
			if err != nil {
				resp = web.ErrorResponse(err)
			}
			body, _ := io.ReadAll(web.NewReader(s.Context(), resp.Body, 0))
			if resp.Status != want || (string(body) == string(key.Secret[:])) != (want == 200) || !strings.Contains(resp.Get("Cache-Control"), "no-store") {
				s.Errorf("%s %v: %d %q %v", path, header, resp.Status, body, resp.Header)
			}
			following := m.key(news, media.HD, date.Add(time.Minute)).KeyID
			if told := contentkey.NextOf(resp) == following; told != (want == 200 && len(header) > 0) {
				s.Errorf("%s %v: the response names the next key: %v", path, header, told)
			}
		}
		const far, path = "192.0.2.1", news + "/hd/"
		ask(200, far, path+key.KeyURI, edge...)
		ask(403, far, path+key.KeyURI)
		ask(403, far, path+key.KeyURI, edge[2:]...) // an earlier release of the edge
		ask(403, far, path+key.KeyURI, contentkey.RequestField, "1", "CDN-Loop", "weir; node=edge1, cdn.example")
		ask(403, far, path+key.KeyURI, append(edge, "X-Forwarded-For", far)...)
		ask(404, far, "/live/sport/"+key.KeyURI, edge...)
		ask(404, far, "/vod/news/"+key.KeyURI, edge...)
		next := key.KeyID
		next[idHead-1] += 60
		ask(404, far, path+contentkey.Name(next), edge...)
		ask(404, far, path+m.key(news, media.HD, time.Now().Add(2*maxAhead)).KeyURI, edge...)

		m.reload(func(c *Settings) { c.Guarded = false })
		ask(403, far, path+key.KeyURI, edge...)
		ask(200, "127.0.0.1", path+key.KeyURI, edge...)
		m.reload(func(c *Settings) { c.Public = true }, s.withVendor)
		ask(200, far, path+key.KeyURI)
		time.Sleep(2 * time.Minute)
		ask(404, far, path+contentkey.Name(m.key(news, media.HD).KeyID), edge...)
	})
}

// Viewers of an origin that has just joined get their key from the other one.
func TestANewOriginDoesNotDenyItsPeersKeys(t *testing.T) {
	atSite(t, func(s *site) {
		s.alone.Store(true)
		if _, err := s.start().byID(s.Context(), news, contentkey.ID{1}); web.StatusOf(err) != 503 {
			s.Errorf("got %v, want 503", err)
		}
	})
}
