package access

import (
	"net/http"
	"strings"

	"github.com/cespare/xxhash/v2"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/protocol/streams"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
	"weir/playlist"
	"weir/token"
)

// What a player receives in one response, beside each index.m3u8.
const (
	endlessName  = "/index.ts"
	fileName     = "/video.mp4"
	matroskaName = "/video.mkv"
)

// checkStreams notes the request as a part of a stream, and returns an error if that stream is one too many.
func (a *Control) checkStreams(req *web.Request, q *Request, t Grant) error {
	if !a.countsPlays(t) {
		if a.opts.Streams != nil && t.Claims != nil && t.Claims.Streams > 0 && t.Account == nil && a.overStreamLimit(req, t) {
			return t.tooManyStreams()
		}
		return nil
	}
	if req.Method != http.MethodGet || q.Class != cache.Segment && q.Class != cache.Playlist { // probes, posters and keys
		return nil
	}
	title := channelOf(q.Path)
	play, signs := a.playOf(req, t, title), streams.Continued
	switch rest := q.Path[len(title):]; {
	case isEndless(rest):
		a.opts.Plays.Endless(&play, false)
		signs = streams.Opened
	case strings.HasSuffix(rest, fileName), strings.HasSuffix(rest, matroskaName), strings.HasSuffix(rest, endlessName):
		signs |= streams.Opened | streams.Media
	case q.Class == cache.Segment:
		signs |= streams.Media
	case strings.HasPrefix(title, "/live/") && isEntry(rest) && !request.IsMPD(rest), // players keep reloading a live MPD
		strings.HasPrefix(title, "/vod/") && (rest == "/index.m3u8" || rest == "/index.mpd" || rest == "/steady.mpd" || rest == "/ts.m3u8"):
		signs = streams.Opened
	}
	if a.opts.Plays.Seen(&play, signs, q.Time()) {
		return t.tooManyStreams()
	}
	return nil
}

// isEndless reports whether a path is that of MPEG-TS which a player receives in one response. It reads a span that has an
// end in any number of ranges, each of which may be over in a moment.
func isEndless(path string) bool {
	if !strings.HasSuffix(path, endlessName) {
		return false
	}
	_, rest, _ := strings.Cut(path, "/"+playlist.SpanMark)
	text, _, _ := strings.Cut(rest, "/")
	span, err := playlist.ParseSpan(text)
	return err != nil || span.Open()
}

// isEntry reports whether a playlist below a channel is the multivariant one, live or of a period.
func isEntry(rest string) bool {
	n := strings.Count(rest, "/")
	return n == 1 || n == 2 && strings.HasPrefix(rest, "/"+playlist.SpanMark)
}

// countsPlays reports whether the viewer's streams are counted by device and channel.
func (a *Control) countsPlays(t Grant) bool {
	return a.opts.Plays != nil && !t.IsFree() && (t.Account != nil || t.Claims != nil && t.Claims.Streams > 0 && a.opts.TokenPlays != nil && a.opts.TokenPlays())
}

func (a *Control) playOf(req *web.Request, t Grant, title string) streams.Play {
	client := limit.Of(t.client)
	address := client.As16()
	p := streams.Play{Customer: customerOf(t.Claims), Title: streams.ID(xxhash.Sum64String(title)), Address: streams.ID(xxhash.Sum64(address[:])) &^ 1,
		Player: streams.ID(xxhash.Sum64String(req.Header.Get("User-Agent"))), Limit: t.Claims.Streams}
	if client.Is4() {
		p.Address |= 1
	}
	if t.Claims.Session != "" {
		p.Player ^= streams.ID(xxhash.Sum64String(t.Claims.Session))
	}
	return p
}

func customerOf(c *token.Claims) streams.ID {
	return streams.ID(xxhash.Sum64String(c.Signer())*0x9e3779b97f4a7c15 ^ xxhash.Sum64String(c.Subject))
}

func (t Grant) tooManyStreams() error {
	if t.Account != nil {
		return subscribers.ErrStreams
	}
	return Forbidden(token.ErrStreams)
}

// Streams returns how many streams a subscriber has, as far as this edge knows without asking another.
func (a *Control) Streams(account *subscribers.Account) int {
	if a.opts.Plays == nil {
		return 0
	}
	return a.opts.Plays.Running(customerOf(&account.Claims))
}
