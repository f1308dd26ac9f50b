package drm

import (
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/media"
)

// withKeyID returns the key of a title that an init segment or a video's segment may name; nil: it is refused.
func (m *machine) withKeyID(title string, id media.KeyID) *media.Key {
	m.Helper()
	key, err := m.ByID(m.Context(), title, media.CBCS, media.HD, id)
	if err != nil {
		m.Fatal(err)
	}
	return key
}

func (m *machine) delivers(title string, key *media.Key) bool {
	found, err := m.byID(m.Context(), title, key.KeyID)
	return err == nil && found.Key == key.Secret
}

// Viewers play across the change, and nothing that the former secret opens is served after its time.
func TestAReplacedSecretKeepsItsKeysUntilItEnds(t *testing.T) {
	const next, grace = "the secret that replaces the first one", 20 * time.Minute
	for _, vendors := range []bool{false, true} {
		atSite(t, func(s *site) {
			var terms atomic.Pointer[[]Term]
			terms.Store(new([]Term))
			settings := func(c *Settings) {
				c.Rotate = time.Hour
				c.Secret.Terms = func(string) []Term { return *terms.Load() }
				if vendors {
					s.withVendor(c)
				}
			}
			a, b, past := s.start(settings), s.start(settings), history{}
			past.watch(time.Minute, a, b)
			then := time.Now()
			channel, video, first := a.key(news, media.HD), a.key(sintel, media.HD), a.Secret()
			from, err := a.NextChange()
			if err != nil || a.Epoch() != "" {
				s.Fatalf("%v, in the epoch %q", err, a.Epoch())
			}
			terms.Store(&[]Term{{ID: SecretID(first), Secret: first, Until: from.Add(grace)}, {ID: SecretID(next), Secret: next, From: from}})
			if n := past.watch(time.Minute, a, b); n != 1 || a.key(news, media.HD, from).Secret == channel.Secret {
				s.Fatalf("%d changes of key\n%s", n, s.logged())
			}
			if err := os.WriteFile(s.file, []byte(next), 0o600); err != nil {
				s.Fatal(err)
			}
			restarted := s.start(settings)
			past.holds(restarted)
			during, current := a.Epoch(), a.key(news, media.HD)
			for _, m := range []*machine{a, b, restarted} {
				if m.key(sintel, media.HD).Secret == video.Secret || m.withKeyID(sintel, video.KeyID) == nil || m.Epoch() != during || during == "" {
					s.Errorf("the video has not changed, or has lost its former key, or the epoch is %q beside %q", m.Epoch(), during)
				}
				if !vendors && !(m.delivers(sintel, video) && m.delivers(news, channel) && m.delivers(news, current)) {
					s.Error("a key that counts is not delivered")
				}
				m.warns()
			}

			time.Sleep(grace)
			if a.withKeyID(sintel, video.KeyID) != nil || a.delivers(sintel, video) || a.delivers(news, channel) || a.key(news, media.HD, then).Secret == channel.Secret {
				s.Error("a key of the former secret works after its time")
			}
			if a.key(news, media.HD).KeyID != current.KeyID || a.Epoch() == during {
				s.Errorf("the live key has changed again, or edges do not learn of the end: %q", a.Epoch())
			}
			s.start().warns() // the records have the new secret, so its file is enough
		})
	}
}

func TestNoSecretIsReplacedWhileTheKeyServerFails(t *testing.T) {
	atSite(t, func(s *site) {
		s.server.Away.Store(true)
		if _, err := s.start(s.withVendor).NextChange(); err == nil || !strings.Contains(err.Error(), "drm.key_server") {
			s.Error(err)
		}
	})
}
