// Package progressive serves a title as one response: endless MPEG-TS, or a video as one file.
//
// A viewer requests [Stream] or [File] in the directory of a title or a rendition. An origin describes each in an offer,
// which names a cacheable object for each variant: the file, or the first chunk of the stream. Each chunk names the next,
// and a [Follower] sends them one after the other. So edges parse neither playlists nor media, and all viewers share the
// same objects. A span that is over has a file too, which viewers receive in place of the stream.
package progressive

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"strings"

	"weir/internal/protocol/presence"
	"weir/internal/transport/web"
)

// The names that viewers request.
const (
	Stream   = "index.ts"
	File     = "video.mp4"
	Matroska = "video.mkv" // a File whose subtitles more players show
)

// The names that edges request from origins, besides those of chunks.
const (
	StreamOffer = prefix + "ts.json"
	FileOffer   = prefix + "mp4.json"
	Whole       = prefix + "whole.mp4" // the file of one variant in any format: edges hide this name

	prefix = "weir-"
)

// AsMatroska follows the directory of a track in the path of its [Whole] as Matroska.
const AsMatroska = "~mkv"

// OfferType is the media type of an offer, which is a JSON list of [Variant], the best first.
const OfferType = "application/vnd.weir.offer+json"

// The header fields of a chunk.
const (
	NextField   = "Weir-Next"   // the name of the next chunk; also in the 404 for a lost one
	KeyField    = "Weir-Key"    // the offset at which a decoder can start; absent: nowhere
	FormatField = "Weir-Format" // its [Format]
	SkipsField  = "Weir-Skips"  // the number of segments that this origin lacks, and for which the chunk is a pause; absent: none
)

// FirstField marks the request for an offer that has opened its channel. That stream starts with the oldest segment.
const FirstField = "Weir-First"

const maxOffer = 1 << 20 // bytes

// encrypted begins the text with which an origin refuses the offers of an encrypted title.
const encrypted = "encrypted: "

// A Variant is an entry of an offer.
type Variant struct {
	Path     string `json:"path"` // of the file or the first chunk
	Height   int    `json:"height,omitempty"`
	Bitrate  int64  `json:"bitrate,omitempty"`
	End      int64  `json:"end,omitempty"`      // the time at which the stream ends; 0: it goes on
	Live     bool   `json:"live,omitempty"`     // a viewer who connects again goes on at the live edge, and does not start over
	Whole    string `json:"whole,omitempty"`    // the path of the stream as a file with a length; "": it has none
	Matroska string `json:"matroska,omitempty"` // the path of the file as Matroska; "": it is a stream

	Estimated bool  `json:"estimated,omitempty"` // Bitrate tends to be too high, since the channel has no segment yet
	AtLeast   int64 `json:"at_least,omitempty"`  // the lowest Bitrate that can replace the estimate
}

// Preferred returns the path that is tried before Path for a viewer's path; "": none is.
func (v *Variant) Preferred(viewers string) string {
	if nameOf(viewers) == Matroska {
		return v.Matroska
	}
	return v.Whole
}

// Refuses reports whether the status of the response for [Variant.Preferred] says that the origin has only the Path.
func Refuses(status int) bool {
	return status == http.StatusUnprocessableEntity
}

// ChunkName returns the name of the chunk of the segment with a number, which starts at a time in 90 kHz.
func ChunkName(number uint64, time int64) string {
	return prefix + strconv.FormatUint(number, 10) + "-" + strconv.FormatInt(time, 10) + ".ts"
}

// ParseChunk is the inverse of ChunkName.
func ParseChunk(name string) (number uint64, time int64, ok bool) {
	rest, ok := strings.CutPrefix(name, prefix)
	if !ok {
		return 0, 0, false
	}
	first, second, _ := strings.Cut(strings.TrimSuffix(rest, ".ts"), "-")
	number, _ = strconv.ParseUint(first, 10, 63)
	t, _ := strconv.ParseUint(second, 10, 53)
	return number, int64(t), name == ChunkName(number, int64(t))
}

func nameOf(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }

// IsStream reports whether a viewer's path may be that of an endless stream.
func IsStream(path string) bool {
	return strings.HasSuffix(path, "/"+Stream) && (strings.HasPrefix(path, "/live/") || strings.HasPrefix(path, "/vod/"))
}

// IsFile reports whether a viewer's path may be that of a video as one file.
func IsFile(path string) bool {
	return strings.HasPrefix(path, "/vod/") && (strings.HasSuffix(path, "/"+File) || strings.HasSuffix(path, "/"+Matroska))
}

// IsOptional reports whether a path is a [Variant.Preferred].
func IsOptional(path string) bool {
	dir, ok := strings.CutSuffix(path, "/"+Whole)
	return ok && (strings.HasPrefix(path, "/live/") || strings.HasSuffix(dir, AsMatroska))
}

// IsChunk reports whether a path is that of a chunk.
func IsChunk(path string) bool {
	_, _, ok := ParseChunk(nameOf(path))
	return ok
}

// MinBatch is the lowest number in the name of a short chunk. Those of all segments are lower.
const MinBatch = 1 << 62

// IsBatch reports whether a path is that of a short chunk, which is a batch of an encoder's tap.
func IsBatch(path string) bool {
	number, _, ok := ParseChunk(nameOf(path))
	return ok && number >= MinBatch
}

// Follows reports whether a path is one by which an endless stream follows a channel, as players do by its playlists.
func Follows(path string) bool { return nameOf(path) == StreamOffer || IsChunk(path) }

// IsInternal reports whether a path is one that edges request, and viewers do not.
func IsInternal(path string) bool {
	name := nameOf(path)
	return strings.HasPrefix(name, prefix) && (name == FileOffer || name == Whole || name == presence.File || Follows(name))
}

// A Fetch returns the response to a GET, whose body may still be arriving.
type Fetch func(ctx context.Context, path string) (*web.Response, error)

// Offer returns the variants for a viewer's path, or else the origin's refusal. It returns neither if the origin has no
// offer: the path is then an ordinary one, such as that of a stored file or of an origin that is not weir.
func Offer(ctx context.Context, fetch Fetch, viewers string) (list []Variant, refusal *web.Response, _ error) {
	dir, name := path.Split(viewers)
	offer := StreamOffer
	if name != Stream {
		offer = FileOffer
	}
	resp, err := fetch(ctx, dir+offer)
	if err != nil {
		return nil, nil, err
	}
	switch resp.Status {
	case http.StatusBadRequest, http.StatusGone, http.StatusUnprocessableEntity, http.StatusServiceUnavailable:
		return nil, resp, nil
	case http.StatusForbidden:
		return nil, ownRefusal(ctx, resp), nil
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil || resp.Get("Content-Type") != OfferType {
		return nil, nil, nil
	}
	text, err := web.ReadAll(ctx, resp.Body, maxOffer)
	if err == nil {
		list, err = parseOffer(text, dir)
	}
	if err != nil {
		return nil, nil, web.Errorf(http.StatusBadGateway, "%s of the origin: %w", offer, err)
	}
	return list, nil, nil
}

// ownRefusal returns a 403 if it is weir's for an encrypted title, and else closes it. Buckets respond so for all that
// they lack.
func ownRefusal(ctx context.Context, resp *web.Response) *web.Response {
	if resp.Body == nil {
		return nil
	}
	text, err := web.ReadAll(ctx, resp.Body, maxOffer)
	resp.Close()
	if err != nil || !strings.HasPrefix(string(text), encrypted) {
		return nil
	}
	return web.Text(resp.Status, string(text))
}

// parseOffer accepts only paths within the title that dir belongs to.
func parseOffer(text []byte, dir string) (list []Variant, _ error) {
	if err := json.Unmarshal(text, &list); err != nil {
		return nil, err
	}
	for _, v := range list {
		for _, p := range [...]string{v.Path, cmp.Or(v.Whole, v.Path), cmp.Or(v.Matroska, v.Path)} {
			if !isOfTitle(p, dir) {
				return nil, fmt.Errorf("it names %.80q, which is not of this title", p)
			}
		}
	}
	return list, nil
}

// isOfTitle reports whether a path is an internal one of the title that dir belongs to.
func isOfTitle(p, dir string) bool {
	parts := strings.SplitAfterN(dir, "/", 4)
	title := strings.Join(parts[:min(3, len(parts))], "")
	return strings.HasPrefix(p, title) && path.Clean(p) == p && IsInternal(p) && !strings.ContainsFunc(p, func(r rune) bool { return r < ' ' })
}
