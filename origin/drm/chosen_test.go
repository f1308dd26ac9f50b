package drm

import (
	"crypto/rand"
	"io"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"weir/bench/fixture/keyserver"
	"weir/internal/media"
)

// Catch-up plays too, for which a restarted origin has to find the keys of old init segments.
func TestTheServerMayChooseTheKeyIDs(t *testing.T) {
	atSite(t, func(s *site) {
		s.server.Choose = keyserver.Wanted.ID
		settings := func(c *Settings) { c.Layout = AudioVideo }
		a, b, past := s.start(s.withVendor, settings), s.start(s.withVendor, settings), history{}
		if n := past.watch(5*time.Minute, a, b); n != 5 {
			s.Fatalf("%d rotations\n%s", n, s.logged())
		}
		c := s.start(s.withVendor, settings)
		past.holds(c)
		c.warns()
		if got, want := c.key(sintel, media.HD).KeyID.UUID(), (keyserver.Wanted{Content: "vod-sintel", Scheme: "cbcs", Tracks: "VIDEO"}).ID(); got != want {
			s.Errorf("the video has the key ID %s, want %s", got, want)
		}
		for _, id := range []media.KeyID{{1}, c.key(news, media.AudioTrack).KeyID, c.key(sintel, media.HD).KeyID} {
			if key, err := c.ByID(s.Context(), news, media.CBCS, media.HD, id); key != nil || err != nil {
				s.Errorf("the channel's video has the key %v: %v", id, err)
			}
		}
	})
}

// Names have only the key's ID, so they would get other bytes with another IV or other signalling.
func TestAChosenIDThatComesAgainKeepsItsKey(t *testing.T) {
	atSite(t, func(s *site) {
		s.server.Choose = keyserver.Wanted.ID
		s.instead.Store(new(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // it takes weir's IVs
			body, _ := io.ReadAll(r.Body)
			w.Write(regexp.MustCompile(` explicitIV="[^"]*"`).ReplaceAll(s.server.Answer(body), nil))
		})))
		m := s.start(s.withVendor)
		first := m.key(sintel, media.HD)
		m.reload(s.withVendor, func(c *Settings) { c.Server.Systems, c.Server.Licenses = []string{Widevine}, nil })
		time.Sleep(2 * time.Minute)
		m.key(sintel, media.HD)
		time.Sleep(time.Second)
		_, secret := m.current()
		again := m.key(sintel, media.HD)
		if n := len(m.vendor.setsOf(stream{secret.id, sintel, media.CBCS})); n != 2 || again.KeyID != first.KeyID || again.IV != first.IV || len(again.Systems) != 3 {
			s.Errorf("after %d sets the key is %+v, and it was %+v", n, again, first)
		}
	})
}

func TestAServerThatChoosesAnotherIDEachTimeIsReported(t *testing.T) {
	atSite(t, func(s *site) {
		s.server.Choose = func(w keyserver.Wanted) string { w.Period = rand.Text(); return w.ID() }
		m := s.start(s.withVendor)
		history{}.watch(2*time.Minute, m)
		m.warns("channel news", "has chosen another ID")
	})
}

func TestOneChosenIDIsNotUsedInTwoSchemes(t *testing.T) {
	atSite(t, func(s *site) {
		s.server.Choose = func(w keyserver.Wanted) string { w.Scheme = ""; return w.ID() }
		m := s.start(s.withVendor)
		var failures [2]error
		var viewers sync.WaitGroup
		for i, scheme := range []media.Scheme{media.CBCS, media.CENC} {
			viewers.Go(func() { _, _, failures[i] = m.InUse(s.Context(), sintel, scheme, media.HD, time.Time{}) })
		}
		viewers.Wait()
		if (failures[0] == nil) == (failures[1] == nil) {
			s.Errorf("the schemes fail with %v", failures)
		}
		m.warns("video sintel", "this ID for both cbcs and cenc")
	})
}

func TestOneKeyForTwoSchemesIsReported(t *testing.T) {
	atSite(t, func(s *site) {
		s.instead.Store(new(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			w.Write(regexp.MustCompile(`[^>]{22}==</pskc:PlainValue>`).ReplaceAll(s.server.Answer(body), []byte("a2tra2tra2tra2tra2traw==</pskc:PlainValue>")))
		})))
		m := s.start(s.withVendor)
		m.key(sintel, media.HD)
		m.warns()
		if _, _, err := m.InUse(s.Context(), sintel, media.CENC, media.HD, time.Time{}); err != nil {
			s.Fatal(err)
		}
		m.warns("video sintel", "a licence for one opens the other")
	})
}

// Operators put these IDs into their entitlements, so they need them before the segments come.
func TestUsesAreTheKeysThatSegmentsHaveAndWillHave(t *testing.T) {
	for _, vendors := range []bool{false, true} {
		atSite(t, func(s *site) {
			s.server.Choose = keyserver.Wanted.ID
			m := s.start(func(c *Settings) {
				c.Layout, c.Rotate = AudioVideo, 20*time.Minute
				if vendors {
					s.withVendor(c)
				}
			})
			since := time.Now()
			time.Sleep(30 * time.Minute)
			uses, err := m.Uses(s.Context(), news, media.CBCS, since)
			if err != nil || len(uses) < 8 || !uses[0].From.Equal(since) || m.soonest() > time.Now().Add(lead).Unix() {
				s.Fatalf("%+v, %v; keys can change at %v", uses, err, time.Unix(m.soonest(), 0))
			}
			time.Sleep(time.Hour)
			for _, u := range uses {
				for _, kind := range u.Tracks {
					if m.key(news, kind, u.From).KeyID != u.ID || u.Vendors != vendors || !u.Until.IsZero() && m.key(news, kind, u.Until.Add(-time.Second)).KeyID != u.ID {
						s.Errorf("%s does not have %+v", kind, u)
					}
				}
			}
			uses, err = m.Uses(s.Context(), sintel, media.CBCS, since)
			if err != nil || len(uses) != 2 || uses[1].ID != m.key(sintel, media.HD).KeyID || !slices.Equal(uses[1].Tracks, []media.TrackType{media.SD, media.HD, media.UHD}) {
				s.Errorf("the video has %+v, %v", uses, err)
			}
		})
	}
}
