package drm

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/fixture/keyserver"
	"weir/internal/media"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

func TestTheLastKeyStaysOnAllOriginsWhileTheServerIsAway(t *testing.T) {
	atSite(t, func(s *site) {
		a, b, past := s.start(s.withVendor), s.start(s.withVendor), history{}
		if n := past.watch(5*time.Minute, a, b); n != 5 {
			s.Fatalf("%d rotations\n%s", n, s.logged())
		}
		key := b.key(news, media.HD)
		if !bytes.Equal(key.Secret[:], s.server.Key(key.KeyID.UUID())) || key.KeyURI != "" || key.Rotation != time.Minute || key.Systems[2].LicenseURL != "https://drm.example/widevine" {
			s.Errorf("%+v", key)
		}
		a.warns()

		s.server.Away.Store(true)
		if n := past.watch(10*time.Minute, a, b); n != 2 {
			s.Errorf("%d keys were fetched ahead", n)
		}
		b.stop()
		b = s.start(s.withVendor)
		b.warns("channel news keeps its last key", "503")
		if n := past.watch(30*time.Second, b, a); n != 0 || a.vendor.failing() != 1 || testutil.ToFloat64(a.metrics.requests.WithLabelValues(resultFailed)) == 0 {
			s.Errorf("%d rotations, or the metrics show no failure", n)
		}

		s.server.Away.Store(false)
		if n := past.watch(3*time.Minute, a, b); n != 3 {
			s.Errorf("%d rotations after the server is back", n)
		}
		a.warns()
		b.warns()
		stored := s.logged()
		for r := range records.All(s.Context(), s.records, setKind) {
			var sealed []byte
			_ = json.Unmarshal(r.Value, &sealed)
			stored += string(r.Value) + string(sealed)
		}
		asJSON, _ := json.Marshal(key.Secret)
		for _, text := range []string{string(key.Secret[:]), string(asJSON), hex.EncodeToString(key.Secret[:]), base64.StdEncoding.EncodeToString(key.Secret[:]), keyserver.Authorization} {
			if strings.Contains(stored, text) {
				s.Errorf("the records or the log have %q", text)
			}
		}
	})
}

func TestABadServerIsNamedWithChannelAndKey(t *testing.T) {
	for want, answer := range map[string]func(http.ResponseWriter, []byte){
		"no complete response within 3s": func(http.ResponseWriter, []byte) { time.Sleep(time.Minute) },
		"not a CPIX document":            func(w http.ResponseWriter, _ []byte) { io.WriteString(w, "\x00garbage") },
		"header_file":                    func(w http.ResponseWriter, _ []byte) { w.WriteHeader(http.StatusUnauthorized) },
		"524288":                         func(w http.ResponseWriter, b []byte) { w.Write(append(b, make([]byte, 1<<20)...)) },
		"the response omits it": func(w http.ResponseWriter, b []byte) {
			w.Write(regexp.MustCompile(`<ContentKey .*</ContentKey>`).ReplaceAll(b, nil))
		},
	} {
		atSite(t, func(s *site) {
			s.instead.Store(new(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				answer(w, s.server.Answer(body))
			})))
			m := s.start(s.withVendor)
			m.refuses(news)
			m.warns("channel news has no key", want)
			time.Sleep(tick)
			if !strings.Contains(m.WhyUnserved(news), "drm.key_server") {
				s.Error("the channel has no problem")
			}
			if !regexp.MustCompile(`level=ERROR .* channel=news error="key [0-9a-f-]{36}`).MatchString(s.logged()) {
				s.Error(s.logged())
			}
			s.instead.Store(nil)
			time.Sleep(retryAfter + 2*tick)
			m.warns()
			m.key(news, media.HD)
			if m.WhyUnserved(news) != "" {
				s.Error("the channel keeps its problem")
			}
		})
	}
}

// Operators learn why their vendor refuses, and the log has neither credentials nor keys.
func TestTheReasonOfARefusalIsReported(t *testing.T) {
	const speke = "Unsupported ContentKey@commonEncryptionScheme for DRMSystem 94ce86fb-07ff-4f43-adb8-93d2fa968ca2"
	for body, want := range map[string]string{
		speke + "\n": `status 422 and says "` + speke + `"`,
		"<html><h1>No such\r\n tenant</h1>\x1b[0m": `says "No such tenant \x1b[0m"`,
		keyserver.Authorization + " has expired":   `says "Bearer … has expired"`,
		`token a/b+cd, a\/b+cd, a%2Fb%2Bcd`:        `says "token …, …, …"`,
		"it was a2tra2tra2tra2tra2traw==":          `says "it was …"`,
		"<PlainValue>a2tr\na2tr</PlainValue>":      "status 422\n",
		strings.Repeat("no ", 1<<16):               `says "` + strings.Repeat("no ", 100) + `"`,
	} {
		atSite(t, func(s *site) {
			s.instead.Store(new(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(http.StatusUnprocessableEntity)
				io.WriteString(w, body)
			})))
			m := s.start(s.withVendor, func(c *Settings) { c.Server.URL.RawQuery = "v=2&token=a%2Fb%2Bcd" })
			if got := strings.Join(m.Warnings().Texts(), "\n") + "\n"; !strings.Contains(got, want) {
				s.Errorf("%.400s, want %s", got, want)
			}
		})
	}
}

func TestARefusalHasNeitherALoginNorThePath(t *testing.T) {
	s := &Server{URL: &url.URL{Path: "/speke/4f1c"}, Value: "Basic " + base64.StdEncoding.EncodeToString([]byte("tenant:tenant's word"))}
	got := s.reason(t.Context(), web.Text(http.StatusNotFound, "Cannot POST /speke/4f1c as tenant with tenant's word"))
	if want := "Cannot POST … as … with …"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestAKeyThatTheServerChangesIsKeptAndReported(t *testing.T) {
	atSite(t, func(s *site) {
		m, past := s.start(s.withVendor), history{}
		past.watch(time.Minute, m)
		s.server.Edition.Add(1)
		past.watch(time.Minute, m)
		m.warns("channel news", "the server has changed key")
	})
}

func TestAVideosKeysAreFetchedOnceForAllViewersAndTracks(t *testing.T) {
	atSite(t, func(s *site) {
		settings := func(c *Settings) { c.Rotate, c.Layout = 0, Quality }
		m := s.start(s.withVendor, settings)
		before := s.server.Requests.Load()
		var viewers sync.WaitGroup
		for i := range 100 {
			viewers.Go(func() { m.key(sintel, []media.TrackType{media.AudioTrack, media.SD, media.HD, media.UHD}[i%4]) })
		}
		viewers.Wait()
		key := s.start(s.withVendor, settings).key(sintel, media.HD)
		if n := s.server.Requests.Load() - before; n != 1 || key.KeyID == m.key(sintel, media.SD).KeyID {
			s.Errorf("%d requests, or SD has the key of HD", n)
		}
		cenc, _, err := m.InUse(s.Context(), sintel, media.CENC, media.HD, time.Time{})
		aes, _, _ := m.InUse(s.Context(), sintel, media.AES128, media.HD, time.Time{})
		if err != nil || len(cenc.Systems) != 2 || cenc.KeyID == key.KeyID || aes.KeyURI == "" {
			s.Errorf("cenc %+v, %v; aes-128 %+v", cenc, err, aes)
		}

		s.server.Away.Store(true)
		m.reload(func(c *Settings) { c.Layout = One })
		time.Sleep(2 * time.Minute)
		if m.key(sintel, media.HD).KeyID != key.KeyID {
			s.Error("the video has lost its key")
		}
		s.server.Away.Store(false)
		for range 2 {
			time.Sleep(retryAfter)
			m.key(sintel, media.HD)
		}
		time.Sleep(time.Second)
		if m.key(sintel, media.HD) != m.key(sintel, media.SD) || m.withKeyID(sintel, key.KeyID) == nil {
			s.Error("the video has not changed to one key, or has no former one")
		}
	})
}

func TestARunningChannelChangesToAVendorOnlyOnceItHasAKey(t *testing.T) {
	atSite(t, func(s *site) {
		m, past := s.start(), history{}
		s.server.Away.Store(true)
		m.reload(s.withVendor)
		past.watch(3*time.Minute, m)
		m.warns("is not in force", "channel news")
		s.instead.Store(new(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // it responds only once
			body, _ := io.ReadAll(r.Body)
			w.Write(s.server.Answer(body))
			s.instead.Store(nil)
		})))
		past.watch(2*time.Minute, m)
		m.warns("keeps its last key")
		if m.key(news, media.HD).Systems == nil {
			s.Error("the channel still has weir's own keys")
		}
	})
}

func TestKeysThatNoMediaNeedAreDropped(t *testing.T) {
	atSite(t, func(s *site) {
		m, past := s.start(s.withVendor, func(c *Settings) { c.Rotate = 10 * time.Minute }), history{}
		video := m.key(sintel, media.HD)
		time.Sleep(150 * time.Minute)
		past.watch(31*time.Minute, m)
		s.server.Away.Store(true)
		n := 0
		for range records.All(s.Context(), s.records, setKind) {
			n++
		}
		if n != 14 || m.key(sintel, media.HD).Secret != video.Secret { // 100 minutes, the current period, two ahead, and the video
			s.Errorf("%d records, or the video has lost its key", n)
		}
	})
}

func TestKeysRotateAfterARestartWithoutThePeer(t *testing.T) {
	atSite(t, func(s *site) {
		s.start(s.withVendor).stop()
		s.alone.Store(true)
		if n := (history{}).watch(10*time.Minute, s.start(s.withVendor)); n != 10 {
			s.Errorf("%d rotations", n)
		}
	})
}

func TestKeysRotateAfterTheClockWasAhead(t *testing.T) {
	atSite(t, func(s *site) {
		m := s.start(s.withVendor)
		p, secret := m.current()
		if got := <-m.vendor.fetch(secret, stream{secret.id, news, media.CBCS}, p.last(), time.Now().AddDate(1, 0, 0).Unix(), true); got.Err != nil {
			s.Fatal(got.Err)
		}
		if n := (history{}).watch(10*time.Minute, m); n != 10 {
			s.Errorf("%d rotations", n)
		}
	})
}

func TestTheQueryOfTheServerIsSentAndNeverShown(t *testing.T) {
	atSite(t, func(s *site) {
		const target = "/tenant%2F1/v2?token=4f1c%2B"
		withQuery := func(c *Settings) { s.withVendor(c); c.Server.URL, _ = url.Parse("http://127.0.0.1:1" + target) }
		s.instead.Store(new(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.RequestURI != target {
				w.WriteHeader(http.StatusForbidden)
			} else {
				s.server.ServeHTTP(w, r)
			}
		})))
		m := s.start(withQuery)
		key := m.key(sintel, media.HD)
		m.reload(withQuery, func(c *Settings) { c.Server.URL.RawQuery += "renewed" })
		time.Sleep(3 * time.Minute)
		m.warns("403", "the query of drm.key_server.url")
		if len(m.plan.Load().Eras) != 1 || m.key(sintel, media.HD).KeyID != key.KeyID {
			s.Error("a new credential changes the keys")
		}
		m.reload(withQuery, func(c *Settings) {
			c.Server.dial = func(context.Context, string, string) (net.Conn, error) { return nil, io.EOF }
		})
		time.Sleep(time.Minute)
		if all := s.logged() + strings.Join(m.Warnings().Texts(), ""); strings.Contains(all, "4f1c%") {
			s.Error(all)
		}
	})
}
