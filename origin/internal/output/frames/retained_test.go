package frames

import (
	"context"
	"errors"
	"testing"

	"weir/internal/media"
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
