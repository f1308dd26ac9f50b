package output

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"path"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/encrypt"
	"weir/playlist"
)

// oneKey encrypts all media with the same key.
type oneKey struct{}

func (k oneKey) InUse(ctx context.Context, title string, scheme media.Scheme, kind media.TrackType, _ time.Time) (*media.Key, time.Time, error) {
	key, err := k.ByID(ctx, title, scheme, kind, media.KeyID{1})
	return key, time.Time{}, err
}

func (oneKey) ByID(_ context.Context, _ string, scheme media.Scheme, _ media.TrackType, id media.KeyID) (*media.Key, error) {
	return &media.Key{Protection: media.Protection{Scheme: scheme, KeyID: id, IV: id, KeyURI: "one.key"}}, nil
}

// A handover is two origins without a DVR. The former one has published the channel c for 21 s.
type handover struct {
	*station
	former, next *origin.Origin
}

func newHandover(t *testing.T, scheme media.Scheme) *handover {
	time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)))
	h := &handover{station: &station{t: t}}
	start := func() *origin.Origin {
		schemeOf := func(context.Context, string) (media.Scheme, error) { return scheme, nil }
		o := h.start(origin.Options{Encrypter: encrypt.New(schemeOf, oneKey{}, nil)})
		t.Cleanup(h.stop)
		return o
	}
	h.next = start()
	h.former = start()
	if err := h.former.Moves().Continue("c", 1, nil); err != nil {
		t.Fatal(err)
	}
	h.publish('a', 21*time.Second)
	return h
}

func (h *handover) publish(name byte, lasts time.Duration) {
	out, end := h.encoder("")
	publisher{name: name}.send(h.t, out, lasts)
	end()
}

// move lasts for longer than an origin keeps what it has remuxed.
func (h *handover) move() {
	h.former.Moves().Yield("c")
	if err := h.next.Moves().Continue("c", 2, h.former.Moves().Checkpoint("c")); err != nil {
		h.t.Fatal(err)
	}
	h.origin.Store(h.next)
	h.publish('b', 12*time.Second)
}

func (h *handover) request(o *origin.Origin, file string) (*web.Response, error) {
	return o.Viewers().Serve(h.t.Context(), &web.Request{Method: http.MethodGet, Path: "/live/c/video/" + file})
}

// load returns a file of the video and the chunk that it names, from the origin that a fleet would take it from.
func (h *handover) load(file string) (body []byte, next string) {
	h.t.Helper()
	resp, err := h.request(h.origin.Load(), file)
	if err == nil && (resp.Status == http.StatusNotFound || resp.Get(progressive.SkipsField) != "") {
		resp.Close()
		resp, err = h.request(h.former, file)
	}
	if err != nil {
		h.t.Fatalf("%s: %v", file, err)
	}
	defer resp.Close()
	body, err = web.ReadAll(h.t.Context(), resp.Body, 8<<20)
	if err != nil || resp.Status != http.StatusOK {
		h.t.Fatalf("%s: %d %s (%v)", file, resp.Status, body, err)
	}
	return body, resp.Get(progressive.NextField)
}

// loadWindow returns the segments of a playlist, by number.
func (h *handover) loadWindow(file string) map[uint64][]byte {
	h.t.Helper()
	text, _ := h.load(file)
	m, err := playlist.ParseMedia(text)
	if err != nil {
		h.t.Fatal(err)
	}
	all := map[uint64][]byte{}
	for i, s := range m.Segments {
		if s.Gap || s.Discontinuity {
			h.t.Fatalf("%s has a break:\n%s", file, text)
		}
		all[m.MediaSequence+uint64(i)], _ = h.load(s.URI)
	}
	return all
}

func TestAPlannedMoveKeepsTheWindowAndItsSegments(t *testing.T) {
	f := func(file string, scheme media.Scheme) {
		t.Run(fmt.Sprint(file, " ", scheme), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHandover(t, scheme)
				before := h.loadWindow(file)
				h.move()
				same := 0
				for number, body := range h.loadWindow(file) {
					if bytes.Equal(body, before[number]) {
						same++
					} else if before[number] != nil {
						t.Errorf("segment %d has changed from %d bytes to %d", number, len(before[number]), len(body))
					}
				}
				if same < 8 {
					t.Errorf("%d segments from before the move are left, want 8 or more", same)
				}
			})
		})
	}
	f("ts.m3u8", media.Clear)
	f("ts.m3u8", media.AES128)
	f("steady.m3u8", media.AES128)
}

func TestAnEndlessStreamSkipsNoSegmentAtAPlannedMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHandover(t, media.Clear)
		fetch := func(_ context.Context, file string) (*web.Response, error) { return h.request(h.former, file) }
		offer, _, err := progressive.Offer(t.Context(), fetch, progressive.Stream)
		if len(offer) == 0 {
			t.Fatalf("no offer: %v", err)
		}
		h.move()
		name := path.Base(offer[0].Path)
		first, _, _ := progressive.ParseChunk(name)
		for want := first; want < first+7; {
			body, next := h.load(name)
			number, _, _ := progressive.ParseChunk(next)
			if bytes.Contains(body, []byte{0, 0, 1, 0xe0}) && bytes.Contains(body, []byte{0, 0, 1, 0xc0}) { // PES of video and audio
				want++
			}
			if number != want || next == name {
				t.Fatalf("%s is followed by %s, want segment %d", name, next, want)
			}
			name = next
		}
		if _, err := h.request(h.former, name); web.ReasonOf(err) != "channel_moved" {
			t.Errorf("the former origin responds to a later chunk with %v", err)
		}
	})
}

// place has the station's origin continue the channel.
func (s *station) place(generation uint64, checkpoint []byte) {
	s.t.Helper()
	if err := s.origin.Load().Moves().Continue("c", generation, checkpoint); err != nil {
		s.t.Fatal(err)
	}
}

// The origins of a pair learn of a move one after the other, so the second may hear of it from the first before the fleet
// gives it the checkpoint. An edge may change between them at any time.
func TestBothOriginsOfAPairKeepTheWindowAtAPlannedMove(t *testing.T) {
	tier.Long(t)
	f := func(late time.Duration) {
		t.Run(fmt.Sprint(late, " late"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHandover(t, media.Clear)
				a, b := &station{t: t}, &station{t: t}
				var cut atomic.Bool
				a.start(origin.Options{Peer: linkTo(b, &cut)})
				defer a.stop()
				b.start(origin.Options{Peer: linkTo(a, &cut)})
				defer b.stop()
				time.Sleep(2 * time.Second)
				for i, order := range [][2]*station{{a, b}, {a, b}, {b, a}} {
					first, second, generation := order[0], order[1], uint64(2+2*i)
					h.former.Moves().Yield("c")
					checkpoint := h.former.Moves().Checkpoint("c")
					first.place(generation, checkpoint)
					time.AfterFunc(late, func() { second.place(generation, checkpoint) })
					h.origin.Store(first.origin.Load())
					h.publish('b', 7*time.Second)
					first.checkSteadyWindow(true)
					second.checkSteadyWindow(true)

					a.origin.Load().Moves().Yield("c")
					b.origin.Load().Moves().Yield("c")
					h.origin.Store(h.former)
					h.place(generation+1, append(a.origin.Load().Moves().Checkpoint("c"), b.origin.Load().Moves().Checkpoint("c")...))
					h.publish('a', 19*time.Second)
				}
			})
		})
	}
	f(300 * time.Millisecond)
	f(6500 * time.Millisecond)
}
