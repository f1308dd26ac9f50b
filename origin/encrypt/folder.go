package encrypt

import (
	"context"
	"path"
	"slices"
	"strconv"
	"strings"

	"weir/internal/media"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
)

// The segments of a folder have any names, lie in any directory, and may be byte ranges. So a protected folder lists
// them by number in their track's directory, as s-7.m4s, and an init segment by the number of its first segment, as
// init-s-0.mp4. A name then leads to one segment of one track, and there is no way to the rest of a file.
const folderPrefix = "s-"

// A folder is the source for one that is [hls.Stored].
type folder struct{ *source }

// Playlist implements [hls.Stored]: all playlists are rendered.
func (folder) Playlist(context.Context, string) (hls.Text, media.Caching, error) {
	return nil, media.Caching{}, nil
}

// folderName returns the name, without a mark, that a segment of a folder is listed by.
func folderName(seg *media.Segment) string {
	ext := ".m4s"
	if seg.Init == nil && isPackedAudio(seg.Name()) {
		ext = strings.ToLower(path.Ext(seg.Name()))
	} else if seg.Init == nil {
		ext = ".ts"
	}
	return folderPrefix + strconv.FormatUint(seg.Number, 10) + ext
}

func folderInit(first uint64) string {
	return media.InitPrefix + folderPrefix + strconv.FormatUint(first, 10) + ".mp4"
}

// storedSegment returns a segment of a folder as it is stored.
func (s *source) storedSegment(ctx context.Context, track string, number uint64) (seg media.Segment, ok bool, _ error) {
	l, _, err := s.whole.List(ctx, track, media.Query{})
	if err != nil {
		return seg, false, err
	}
	all := media.Once(&l.Memo, "segments", func() media.Slice {
		if list, ok := l.Segments.(media.Slice); ok {
			return list
		}
		return slices.Collect(l.Segments.All())
	})
	if len(all) > 0 && number-all[0].Number < uint64(len(all)) {
		return all[number-all[0].Number], true, nil
	}
	return seg, false, nil
}

// openClear returns the file that has that name without a mark.
func (s *source) openClear(ctx context.Context, track, name string) (media.File, error) {
	if !s.stored {
		return s.whole.Open(ctx, track, name)
	}
	digits, numbered := strings.CutPrefix(strings.TrimPrefix(strings.TrimSuffix(name, path.Ext(name)), media.InitPrefix), folderPrefix)
	number, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || !numbered {
		return media.File{}, s.refuse(name)
	}
	seg, ok, err := s.storedSegment(ctx, track, number)
	if err != nil {
		return media.File{}, err
	}
	at := seg.Location
	if ok && seg.Init != nil && name == folderInit(number) {
		at = &seg.Init.Location
	} else if !ok || seg.Gap || name != folderName(&seg) {
		return media.File{}, response.NoFile(name, response.Soon)
	}
	f, err := media.Open(ctx, s.whole, track, *at)
	f.Segment, f.Header = seg, response.MediaHeader(response.ContentType(path.Ext(name), true), name)
	return f, err
}

// Unwrap implements [media.Wrapper].
func (s *source) Unwrap(ctx context.Context, track string, seg media.Segment) (_ media.Source, _ media.Segment, err error) {
	if s.stored {
		seg, _, err = s.storedSegment(ctx, track, seg.Number)
	} else if seg.Protection != nil {
		seg.Ext, seg.Protection = strings.TrimPrefix(seg.Ext, seg.Protection.Mark()), nil
		if seg.Init != nil {
			name, _, _ := media.CutMark(seg.Init.Name)
			seg.Init = &media.Init{Location: media.Location{Name: name}}
		}
	}
	return s.whole, seg, err
}
