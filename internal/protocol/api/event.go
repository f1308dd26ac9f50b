package api

import (
	"context"
	"net/http"
	"time"
)

// How much extra time an event gets.
const (
	UsualExtraTime = 15 * time.Minute
	MaxExtraTime   = 24 * time.Hour
)

// EndsSoon is the value of the parameter state that lists the channels with [Event.EndsSoon].
const EndsSoon = "ending"

// An Event is the time for which weir's encoder puts a channel on air.
type Event struct {
	Start    time.Time `json:"start,omitzero"`      // When it starts, if the channel has a start.
	End      time.Time `json:"end,omitzero"`        // When it ends with its extra time, if the channel has an end.
	EndsSoon bool      `json:"ends_soon,omitempty"` // True if an input is on air, which the end cuts within ten minutes.
}

// Times returns the channel's event, whoever encodes it, or nil.
func (c *Channel) Times() *Event {
	if c.Encoder != nil {
		return c.Encoder.Event
	}
	return c.Event
}

// An ExtendRequest gives an event extra time.
type ExtendRequest struct {
	By Seconds `json:"by,omitempty"` // How much later it ends, up to a day. The default is 15 minutes. After the end it counts from now.
}

// AsPicture is the value of the parameter as that requests [Preview.Picture] in place of tracks.
const AsPicture = "picture"

// A Preview has the latest seconds of an input as they arrive, in fragmented MP4.
type Preview struct {
	Input  string         `json:"input,omitempty"` // The preferred input that delivers. It is absent if none does.
	Tracks []PreviewTrack `json:"tracks"`          // Its first video and its first audio track.
	Next   string         `json:"next,omitempty"`  // What to send as after, to receive the media that follow these.

	Picture string `json:"picture,omitempty"` // With as=picture, a recent frame as JPEG in Base64. It is absent while another is being made.
}

// A PreviewTrack is a track of a [Preview].
type PreviewTrack struct {
	Kind  string `json:"kind" enum:"video,audio"` // What it has.
	Codec string `json:"codec"`                   // Its codec by RFC 6381.
	Init  string `json:"init,omitempty"`          // Its init segment in Base64. It is absent if the media continue the stream that after names.
	Media string `json:"media"`                   // Its fragments in Base64.
}

// Extend gives a channel's event extra time.
func (c *Client) Extend(ctx context.Context, name string, by time.Duration) (a Channel, err error) {
	_, err = c.request(ctx, http.MethodPost, channelPath(name)+"/extend", ExtendRequest{By: Seconds(by)}, &a)
	return a, err
}
