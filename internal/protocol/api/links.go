package api

import (
	"context"
	"net/http"
	"time"
)

// LinksPath is the path of the API about viewers' links, on edges.
const LinksPath = "/api/v1/links"

// A LinkRequest describes a link for viewers. It has exactly one of the first three fields.
type LinkRequest struct {
	Channel string   `json:"channel,omitempty"` // The channel that the link opens.
	Video   string   `json:"video,omitempty"`   // The video that the link opens.
	All     bool     `json:"all,omitempty"`     // True opens all channels and videos.
	TTL     *Seconds `json:"ttl,omitempty"`     // How long the link is valid. The default is 30 days, and the limit is ten years.
	Subject string   `json:"subject,omitempty"` // The viewer whom the link is for.
	Streams int      `json:"streams,omitempty"` // How many concurrent streams the subject may have, up to 100. Without it there is no limit.
}

// A Link lets viewers watch a channel, a video or everything.
type Link struct {
	ID      string    `json:"id,omitempty"`      // The jti of its token. If it is absent, viewers need no token, and the URLs are the plain ones.
	Channel string    `json:"channel,omitempty"` // The channel that it opens.
	Video   string    `json:"video,omitempty"`   // The video that it opens.
	All     bool      `json:"all,omitempty"`     // True opens all channels and videos.
	Subject string    `json:"subject,omitempty"` // The viewer whom it is for.
	Streams int       `json:"streams,omitempty"` // How many concurrent streams the subject may have, up to 100. Without it there is no limit.
	Made    time.Time `json:"made,omitzero"`     // When it was made.
	By      string    `json:"by,omitempty"`      // The name of the admin token that made it.
	Expires time.Time `json:"expires,omitzero"`  // When it stops working. It is absent where viewers need no token.
	Revoked bool      `json:"revoked,omitempty"` // True if it was revoked, by its ID, its subject or its issuer.
	URLs    *LinkURLs `json:"urls,omitempty"`    // Its URLs. Only the response that makes it has them.
	Warning string    `json:"warning,omitempty"` // In that response, why the link will be missing from the list after a restart.
}

// LinkURLs are the forms of one link.
type LinkURLs struct {
	HLS        string `json:"hls,omitempty"`         // The multivariant playlist. It is absent for a link to everything.
	DASH       string `json:"dash,omitempty"`        // The MPD. It is absent for a link to everything.
	SteadyHLS  string `json:"steady_hls,omitempty"`  // The multivariant playlist without low latency. Only a link to a channel has it.
	SteadyDASH string `json:"steady_dash,omitempty"` // The MPD for televisions, without low latency. It is absent for a link to everything.
	SimpleDASH string `json:"simple_dash,omitempty"` // The MPD for GStreamer, mpv and FFmpeg. Only a link to a channel has it, and it is a 404 while that is encrypted.
	TSHLS      string `json:"ts_hls,omitempty"`      // The multivariant playlist of HLS in MPEG-TS, for apps and boxes. It is absent for a link to everything.
	Player     string `json:"player,omitempty"`      // The player's page. It is absent while the player is off.
	Embed      string `json:"embed,omitempty"`       // The src of an iframe. It is absent while the player is off, and for a link to everything.
	M3U        string `json:"m3u"`                   // The list for IPTV apps.
}

// Links are one page of the links that have not expired, the newest first.
type Links struct {
	Links   []Link   `json:"links"`             // The links, without their URLs.
	Total   int      `json:"total"`             // How many match the request.
	Missing []string `json:"missing,omitempty"` // Which nodes did not respond, so that their links are not listed, and why.
}

// MakeLink makes a link.
func (c *Client) MakeLink(ctx context.Context, r LinkRequest) (l Link, err error) {
	_, err = c.request(ctx, http.MethodPost, LinksPath, r, &l)
	return l, err
}

// LinksStayRevoked is what an operator is told when a channel returns that was removed.
const LinksStayRevoked = "the links that a channel had before its removal stay revoked: make new ones (subscribers' links work again)"
