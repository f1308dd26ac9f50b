package scale

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"weir/edge"
	"weir/edge/subscribers"
	"weir/internal/base/backoff"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

const (
	subscribersSecret = "a-secret-of-the-simulated-subscribers"
	feedCursor        = "1" // the subscribers never change
	subscribedAt      = 1_700_000_000
)

// An identity is what an edge sees of a viewer.
type identity struct {
	address netip.AddrPort
	link    string // what stands before each path; "": the viewer is no subscriber
	agent   string
	page    bool // the viewer's requests are those of a script in a browser
}

func addressOf(n int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{byte(100 + n>>24), byte(n >> 16), byte(n >> 8), byte(n)}), 4711)
}

func nameOf(n int) string     { return fmt.Sprintf("fan%07d", n) }
func passwordOf(n int) string { return "password" + strconv.Itoa(n) }

// loginOf returns a subscriber's name and password as a form.
func loginOf(n int) string { return "username=" + nameOf(n) + "&password=" + passwordOf(n) }

func (w *world) linkOf(n int) string {
	return subscriber.LinkPrefix + w.keys.Code(w.keys.Hash(nameOf(n), passwordOf(n))).Text()
}

// mixOf returns which add-ons a subscriber has, as bits. The viewers of a party have the same.
func (w *world) mixOf(n int) int { return n / w.Party % (1 << addOns) }

// startSubscribers loads a subscription for each viewer into the copy of the edges. All edges share that one copy, since a
// million subscribers take 200 MB and 13 s each time.
func (w *world) startSubscribers() {
	feed := []edge.Origin{{Name: "feed", Handler: web.HandlerFunc(w.serveFeed)}}
	w.subscribers = subscribers.New(subscribers.Options{Secret: subscribersSecret, Origins: func() []edge.Origin { return feed }})
	w.run(w.ctx, w.subscribers.Run)
}

// serveFeed stands for the origins' registry of subscribers, which would take a gigabyte on each. Like that, it refuses
// to confirm the copy while the database is away.
func (w *world) serveFeed(ctx context.Context, req *web.Request) (*web.Response, error) {
	var frames []byte
	if req.Header.Get(subscriber.CursorField) != feedCursor {
		frames = w.allSubscribers()
	}
	for waited := time.Duration(0); frames == nil && waited < subscriber.MaxWait; waited += time.Second {
		if !backoff.Sleep(ctx, time.Second) {
			return nil, context.Cause(ctx)
		}
		if w.database.dead.Load() {
			return web.NewResponse(http.StatusServiceUnavailable, web.String(errDatabase.Error()), "Content-Type", subscriber.RefusalType), nil
		}
	}
	commit := subscriber.Change{Op: subscriber.Commit, Cursor: feedCursor}
	return web.NewResponse(http.StatusOK, web.Bytes(commit.Append(frames)), "Content-Type", subscriber.FeedType), nil
}

// allSubscribers returns the frames of the packages and the subscribers.
func (w *world) allSubscribers() []byte {
	change := subscriber.Change{Op: subscriber.Reset}
	frames := change.Append(nil)
	packages := w.packages()
	for _, p := range packages {
		change = subscriber.Change{Op: subscriber.SetPackage, Package: p}
		frames = change.Append(frames)
	}
	for n := range w.scenario.peak() + w.Party {
		s := subscriber.Subscriber{Name: nameOf(n), Created: subscribedAt, Packages: []string{packages[0].Name}}
		s.Hash = w.keys.Hash(s.Name, passwordOf(n))
		for i, addOn := range packages[1:] {
			if w.mixOf(n)&(1<<i) != 0 {
				s.Packages = append(s.Packages, addOn.Name)
			}
		}
		change = subscriber.Change{Op: subscriber.SetSubscriber, Subscriber: s}
		frames = change.Append(frames)
	}
	return frames
}

// registry is what an origin's store of profiles needs to know of subscribers. None is ever removed.
type registry struct{ credential string }

// Admits implements [profiles.Subscribers].
func (r registry) Admits(credential string) bool { return credential == r.credential }

// Gone implements [profiles.Subscribers].
func (registry) Gone(context.Context, []subscriber.ID) ([]subscriber.ID, error) { return nil, nil }

// TakeRemoved implements [profiles.Subscribers].
func (registry) TakeRemoved() (ids []subscriber.ID, all bool) { return nil, true }

// lastPlaybacks stands for those in an origin's memory.
type lastPlaybacks struct{ origin *machine }

// Loaded implements [profiles.Listing].
func (lastPlaybacks) Loaded() <-chan struct{} {
	loaded := make(chan struct{})
	close(loaded)
	return loaded
}

// IsEmpty implements [profiles.Listing].
func (lastPlaybacks) IsEmpty() bool { return false }

// Has implements [profiles.Listing].
func (lastPlaybacks) Has(subscriber.ID) bool { return true }

// Raise implements [profiles.Listing]. Each playback counts as later than the one before.
func (l lastPlaybacks) Raise(times profile.LastPlaybacks) {
	work := cpuPerLastPlayback * float64(len(times))
	l.origin.w.post(func() {
		l.origin.charge(work)
		l.origin.use.LastPlaybacks += work
	})
}

// KnownSince implements [profiles.Listing].
func (lastPlaybacks) KnownSince(uint32) {}

// Postpone implements [profiles.Listing]. No operator lists subscribers during a run.
func (lastPlaybacks) Postpone() bool { return true }

// Forget implements [profiles.Listing].
func (lastPlaybacks) Forget() {}
