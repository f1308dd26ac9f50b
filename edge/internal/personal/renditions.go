package personal

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"weir/edge/internal/playlistio"
	"weir/internal/format/m3u8/rewrite"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/playlist"
	"weir/token"
)

// filterRenditions removes from a multivariant playlist the renditions that exceed the viewer's limit or ceiling, and
// makes the response private. Other playlists stay as they are: made is false.
func (w *Writer) filterRenditions(ctx context.Context, resp *web.Response, t *playlistio.Text, v *Viewer) (made bool, err error) {
	most := v.MaxQuality
	optional := most.Any() // a ceiling alone never refuses a viewer
	_, once := t.Body.(*playlistio.PartialBody)
	if once && (optional || t.IsMedia()) {
		return false, nil
	}
	text, err := t.Whole(ctx, playlist.MaxBytes)
	resp.Body = t.Body
	switch {
	case err != nil && optional, errors.Is(err, web.ErrTooLarge) && !once && t.IsMedia():
		return false, nil
	case errors.Is(err, web.ErrTooLarge):
		return false, t.TooLongError("%d KiB, and renditions are to be left out", playlist.MaxBytes>>10)
	case err != nil:
		return false, fmt.Errorf("read playlist to remove renditions: %w", err)
	}
	if bytes.Contains(text, []byte("/"+progressive.Playlist+"\n")) { // a limit allows the same renditions in every form
		most.Bitrate = progressive.GrossRate(most.Bitrate)
	}
	if v.Ceiling.IsSet() {
		var depth int
		most, depth = v.Ceiling.Limit(LadderOf(text), most)
		v.Governor.NoteDepth(depth)
	}
	if most.Any() {
		return false, nil
	}
	few, left, out, err := rewrite.Cap(make([]byte, 0, len(text)), text, most.Height, most.Bitrate)
	switch {
	case optional && (err != nil || left == 0):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("remove renditions from playlist: %w", err)
	case out == 0:
		return false, nil
	case left == 0:
		return false, token.ErrRendition
	}
	resp.Body.Close()
	resp.Body = web.Bytes(few)
	makePrivate(resp)
	*t = playlistio.Text{Path: t.Path, Body: resp.Body}
	return true, nil
}
