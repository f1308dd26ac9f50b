package pair_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/media"
	"weir/origin"
	"weir/origin/encrypt"
)

// keys change every ten seconds, and differ by track type.
type keys struct{}

func (keys) InUse(_ context.Context, _ string, scheme media.Scheme, kind media.TrackType, date time.Time) (*media.Key, time.Time, error) {
	start := date.Truncate(10 * time.Second)
	sum := sha256.Sum256(fmt.Append(nil, kind, start.Unix()))
	return &media.Key{Protection: media.Protection{Scheme: scheme, KeyID: media.KeyID(sum[:16]), KeyURI: "key"}, Secret: [16]byte(sum[16:])}, start.Add(10 * time.Second), nil
}

func (k keys) ByID(ctx context.Context, title string, scheme media.Scheme, kind media.TrackType, id media.KeyID) (*media.Key, error) {
	for ago := -10 * time.Second; ago < 3*time.Minute; ago += 10 * time.Second {
		if key, _, _ := k.InUse(ctx, title, scheme, kind, time.Now().Add(-ago)); key.KeyID == id {
			return key, nil
		}
	}
	return nil, nil
}

// Viewers of both origins receive the same bytes for each URL, and those of the leader play on when it dies.
func TestAnEncryptedChannelFailsOver(t *testing.T) {
	eachKind(t, func(t *testing.T, k kind) {
		scheme := map[string]media.Scheme{ts.name: media.AES128, fmp4.name: media.CBCS, low.name: media.CENC}[k.name]
		inWorld(t, origin.Channel{}, func(w *world) {
			for _, n := range []*node{w.a, w.b} {
				n.opts.Encrypter = encrypt.New(func(context.Context, string) (media.Scheme, error) { return scheme, nil }, keys{}, nil)
				n.start()
			}
			time.Sleep(time.Second)
			e := k.push(w, "c", 0, w.a, w.b)
			time.Sleep(8 * time.Second)
			leader := w.leader()
			viewers := append(k.watch(w, leader, leader.other()), k.watch(w, leader.other())...)
			time.Sleep(15 * time.Second)
			w.same(k.playlists()[:len(k.renditions)+1]...)
			leader.kill()
			e.stop()
			k.push(w, "c", 3, leader.other())
			time.Sleep(25 * time.Second)
			for _, v := range viewers {
				v.saw(1, 0, 10*time.Second)
				v.mu.Lock()
				is(w, "the playlist is encrypted", strings.Contains(v.text, "."+string(scheme)+"-"), true)
				v.mu.Unlock()
			}
		})
	})
}
