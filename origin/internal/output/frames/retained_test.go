package frames

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

var errOpened = errors.New("the segment was opened")

// A leavingChannel has lost its multivariant playlist, and still lists its track.
type leavingChannel struct {
	media.Source
	retained bool
}

func (c leavingChannel) Describe(context.Context) (*media.Presentation, media.Caching, error) {
	if !c.retained {
		return nil, media.Caching{}, response.Gone("channel_gone", "the channel is over", response.Soon)
	}
	return &media.Presentation{}, media.Caching{}, nil
}

func (leavingChannel) List(context.Context, string, media.Query) (*media.Listing, media.Caching, error) {
	return &media.Listing{Segments: media.Slice{{Number: 7, Ext: ".m4s"}}}, media.Caching{}, nil
}

func (leavingChannel) Open(context.Context, string, string) (media.File, error) {
	return media.File{}, errOpened
}

func (leavingChannel) Retained() media.Source { return leavingChannel{retained: true} }

// An edge fetches a segment of ts.m3u8 in the instant of a move. With a 410 for it, apps would give up.
func TestASegmentIsReadWhileItsChannelIsWithdrawn(t *testing.T) {
	f, err := Lookup(t.Context(), leavingChannel{}, "hd", media.Segment{Number: 7, Ext: ".m4s"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.Read(t.Context(), nil); !errors.Is(err, errOpened) {
		t.Errorf("reading stops before the segment is opened: %v", err)
	}
}

// An arrivingChannel lists the first segment of its video, and has a multivariant playlist once its audio has one too.
type arrivingChannel struct {
	leavingChannel
	described time.Time
}

func (c arrivingChannel) Describe(ctx context.Context) (*media.Presentation, media.Caching, error) {
	return leavingChannel{retained: !time.Now().Before(c.described)}.Describe(ctx)
}

func (arrivingChannel) List(context.Context, string, media.Query) (*media.Listing, media.Caching, error) {
	return &media.Listing{Segments: media.Slice{{Number: 7, Ext: ".m4s"}}, Target: 2 * time.Second, Live: &media.Live{}}, media.Caching{}, nil
}

func (c arrivingChannel) Retained() media.Source { return c }

// An edge fetches the first segment of ts.m3u8 from the next origin as soon as that lists it.
func TestASegmentWaitsForTheOtherTracksOfAChannelThatArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		read := func(audioAfter time.Duration) error {
			f, err := Lookup(t.Context(), arrivingChannel{described: time.Now().Add(audioAfter)}, "hd", media.Segment{Number: 7, Ext: ".m4s"})
			if err == nil {
				_, err = f.Read(t.Context(), nil)
			}
			return err
		}
		if err := read(2 * time.Second); !errors.Is(err, errOpened) {
			t.Errorf("reading stops before the segment is opened: %v", err)
		}
		if err := read(time.Hour); web.StatusOf(err) != http.StatusServiceUnavailable {
			t.Errorf("without the other tracks, the player is not told to try again: %v", err)
		}
	})
}

// A returningChannel arrives at an origin that still retains it from an earlier time.
type returningChannel struct {
	arrivingChannel
	leaves time.Time
}

func (c returningChannel) List(ctx context.Context, track string, q media.Query) (*media.Listing, media.Caching, error) {
	if !time.Now().Before(c.leaves) {
		return nil, media.Caching{}, response.Gone("channel_gone", "the channel is over", response.Soon)
	}
	return c.arrivingChannel.List(ctx, track, q)
}

func (returningChannel) Retained() media.Source { return leavingChannel{retained: true} }

// The retained audio has ended long before the segment, which would be silent.
func TestASegmentWaitsForTheOtherTracksOfAChannelThatReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(audioAfter, leavesAfter, want time.Duration) {
			t.Helper()
			start := time.Now()
			c := returningChannel{arrivingChannel{described: start.Add(audioAfter)}, start.Add(leavesAfter)}
			_, err := Lookup(t.Context(), c, "hd", media.Segment{Number: 7, Ext: ".m4s"})
			if took := time.Since(start); err != nil || took < want || took > want+poll {
				t.Errorf("the segment is found after %v, want %v (%v)", took, want, err)
			}
		}
		f(2*time.Second, time.Hour, 2*time.Second)
		f(time.Hour, time.Second, time.Second)
	})
}
