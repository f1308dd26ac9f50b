package profiles

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/audience"
	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

// A noteTaker is an origin that stores activity.
type noteTaker struct {
	receipt profile.Receipt
	pause   time.Duration
	failure error
	calls   int
	stored  map[subscriber.ID]profile.Activity
}

func (o *noteTaker) respond(_ context.Context, c *profile.Call) (profile.Reply, error) {
	o.calls++
	if o.failure != nil || o.receipt != profile.Kept {
		return profile.Reply{Receipt: o.receipt}, o.failure
	}
	for _, n := range c.Notes {
		a, err := profile.Unpack(n.Activity)
		if err != nil {
			return profile.Reply{}, err
		}
		o.stored[n.Owner] = o.stored[n.Owner].Merge(a)
	}
	return profile.Reply{Receipt: o.receipt, Pause: o.pause}, nil
}

// noting returns the service of an edge whose first origin is down, and its second origin.
func noting() (*Service, *noteTaker) {
	o := &noteTaker{receipt: profile.Kept, stored: map[subscriber.ID]profile.Activity{}}
	down := &noteTaker{failure: errors.New("connection refused")}
	s := alone(&Settings{})
	s.origins.list = func() []request.Origin {
		return []request.Origin{{Name: "down", Handler: profile.Handler(down.respond)}, {Name: "up", Handler: profile.Handler(o.respond)}}
	}
	return s, o
}

// sendFor sends as Run does.
func (s *Service) sendFor(t *testing.T, d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(s.activity.send(t.Context(), false))
	}
}

func TestRepeatsOfARefusalAreCountedAndSeldomSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := noting()
		refuse := func() { s.NoteRefusal(ann, "/live/sport/index.m3u8", "tv\n", "subscriber_package") }
		for range 300 {
			refuse()
			s.NoteRefusal(ann, "/catalog/viewer/v1/pin", "tv", "bad_request")
			s.sendFor(t, time.Second)
		}
		s.sendFor(t, sameEvent+time.Second)
		refuse()
		s.sendFor(t, sameEvent+profile.NewsAfter(false)+2*time.Second)
		a := o.stored[ann.ID()]
		if len(a) != 2 || a[0].Count != 1 || a[1].Count != 300 || a[1].Title != "/live/sport" || a[1].Device != "tv?" || o.calls > 15 {
			t.Error(o.calls, a)
		}
		if j := s.activity.journals[profile.Refused]; j.size != 0 || len(j.byOwner) != 0 {
			t.Error("the edge has kept", j.byOwner)
		}
	})
}

func TestAPauseDoesNotSplitAPlayback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := noting()
		began := time.Now()
		for _, session := range []struct {
			from, to time.Duration
			ended    bool
		}{{0, 1, false}, {0, 2, true}, {4, 5, false}, {4, 6, true}, {12, 13, false}} {
			s.activity.journals[profile.Played].play(&audience.Playback{Subscriber: ann.ID(), Title: "/vod/sintel", Began: began.Add(session.from * time.Minute),
				Last: began.Add(session.to * time.Minute), Ended: session.ended, FirstFrame: time.Second + session.from*time.Second, Stalls: 1})
			s.sendFor(t, time.Second)
		}
		a := o.stored[ann.ID()]
		if len(a) != 2 || a[0].Ended || !a[1].Ended || a[1].Until-a[1].At != 6*60_000 || a[1].Stalls != 2 || a[1].Start != 1000 {
			t.Error(a)
		}
	})
}

// An account that is sold plays in the same app everywhere, and at a kick-off even from the same millisecond.
func TestOneDeviceNameInTwoPlacesStaysTwoPlaybacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := noting()
		began := time.Now()
		play := func(address, country string, from, to time.Duration) {
			s.activity.journals[profile.Played].play(&audience.Playback{Subscriber: ann.ID(), Title: "/live/sport", Player: "tv",
				Client: netip.MustParseAddr(address), Country: country, Began: began.Add(from * time.Minute), Last: began.Add(to * time.Minute), Ended: true})
			s.sendFor(t, time.Second)
		}
		play("192.0.2.7", "BR", 0, 1)
		play("203.0.113.7", "NZ", 0, 2)
		play("198.51.100.7", "DE", 3, 4) // it is no end of a pause
		play("192.0.2.8", "BR", 3, 5)    // but this is
		var got string
		for _, e := range o.stored[ann.ID()] {
			got += fmt.Sprint(e.Place.Country, " ", (e.Until-e.At)/60_000, ", ")
		}
		if got != "BR 5, DE 1, NZ 2, " {
			t.Error(got)
		}
	})
}

// The origin is away during the flood, and refuses a call that is too large.
func TestAFloodIsBoundedAndDisplacesNeitherPlaybacksNorProfiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := noting()
		o.failure = errors.New("away")
		journals := s.activity.journals
		journals[profile.LoginFailed].capacity = 500
		journals[profile.Played].play(&audience.Playback{Subscriber: ann.ID(), Title: "/live/news", Began: time.Now(), Last: time.Now()})
		s.sendFor(t, time.Second)
		bob := &subscribers.Account{Subscriber: subscriber.Subscriber{Name: "bob"}}
		for i := range 3000 {
			long := fmt.Sprint(i, strings.Repeat("<", 300))
			s.NoteRefusal(ann, "/live/"+long+"/index.m3u8", long, "subscriber_package")
			for _, owner := range []subscriber.ID{ann.ID(), subscriber.ID(long[:64])} {
				journals[profile.LoginFailed].refuse(owner, profile.Topic{Kind: profile.LoginFailed, Device: profile.Printable(long)}, time.Now())
			}
		}
		s.NoteRefusal(bob, "/live/sport/index.m3u8", "tv", "subscriber_expired")
		if journals[profile.Refused].size != 51 || journals[profile.LoginFailed].size != 500 || s.queue.bytes() != 0 {
			t.Error(journals[profile.Refused].size, journals[profile.LoginFailed].size, s.queue.bytes())
		}
		s.sendFor(t, time.Minute)
		o.failure = nil
		s.sendFor(t, time.Minute)
		if a := o.stored[ann.ID()]; len(a) != 61 || a[60].Title != "/live/news" || len(o.stored[bob.ID()]) != 1 || len(o.stored) != 492 {
			t.Error(len(a), len(o.stored))
		}
	})
}

// Each call is one transaction at the origin, and fifty such edges have 500,000 viewers.
func TestAKickOffReachesTheOriginInFewCallsWithinHalfAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const viewers = 10_000
		s, o := noting()
		for i := range viewers {
			s.activity.journals[profile.Played].play(&audience.Playback{Subscriber: subscriber.NewID(fmt.Sprintf("customer%07d", i), 1_700_000_000),
				Title: "/live/sport", Player: strings.Repeat("x", 120), Began: time.Now(), Last: time.Now()})
		}
		s.sendFor(t, 30*time.Second)
		if len(o.stored) != viewers || o.calls > viewers/150 {
			t.Error(len(o.stored), "viewers in", o.calls, "calls")
		}
	})
}

// The origin has 155 other edges. A customer who calls has their playback there, though others' are not up to date yet.
func TestAnEdgeKeepsTheOriginsPauseAndSendsNewPlaybacksFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const viewers = 3200
		s, o := noting()
		began := time.Now()
		play := func(from, to int) {
			for i := from; i < to; i++ {
				s.activity.journals[profile.Played].play(&audience.Playback{Subscriber: subscriber.NewID(fmt.Sprintf("customer%07d", i), 1_700_000_000),
					Title: "/live/sport", Player: strings.Repeat("x", 120), Began: began, Last: time.Now()})
			}
		}
		play(0, viewers)
		s.sendFor(t, 30*time.Second)
		o.pause, o.calls = 30*time.Second, 0
		play(0, viewers+100)
		s.sendFor(t, time.Minute)
		if o.calls != 2 || len(o.stored) != viewers+100 {
			t.Errorf("%d calls in a minute, and %d subscribers", o.calls, len(o.stored))
		}

		o.pause = 24 * time.Hour
		if usual, stopping := s.activity.send(t.Context(), false), s.activity.send(t.Context(), true); usual != profile.MaxPause || stopping != gather {
			t.Errorf("the edge pauses for %v, and for %v while it stops", usual, stopping)
		}
	})
}

// The viewer has paused the match once, and the next news of them come half an hour apart.
func TestALongPlaybackStaysOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := noting()
		play := func(began time.Time, ended bool, then time.Duration) {
			s.activity.journals[profile.Played].play(&audience.Playback{Subscriber: ann.ID(), Title: "/live/sport", Began: began, Last: time.Now(),
				Ended: ended, Seldom: !ended})
			s.sendFor(t, then)
		}
		play(time.Now().Add(-time.Hour), true, time.Minute)
		resumed := time.Now()
		play(resumed, false, 30*time.Minute)
		play(resumed, true, 11*time.Minute)
		if a := o.stored[ann.ID()]; len(a) != 1 || s.activity.journals[profile.Played].size != 0 {
			t.Error(a)
		}
	})
}

func TestAnEdgeNotesNothingWhileTheOriginsKeepNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := noting()
		o.receipt = profile.NotKept
		for _, title := range []string{"before", "meanwhile"} {
			s.NoteRefusal(ann, "/live/"+title+"/", "tv", "territory")
			s.sendFor(t, time.Minute)
		}
		if n := s.activity.journals[profile.Refused].size; n != 0 || s.Notes("territory") {
			t.Error("it has noted", n)
		}
		o.receipt = profile.Kept
		s.sendFor(t, askAgain)
		s.NoteRefusal(ann, "/live/after/", "tv", "territory")
		s.sendFor(t, time.Second)
		if a := o.stored[ann.ID()]; len(a) != 1 || a[0].Title != "/live/after" {
			t.Error(a)
		}
	})
}

func BenchmarkRepeatedRefusal(b *testing.B) {
	s, _ := noting()
	for b.Loop() {
		s.NoteRefusal(ann, "/live/sport/index.m3u8", "VLC/3.0.20 LibVLC/3.0.20", "subscriber_package")
	}
}
