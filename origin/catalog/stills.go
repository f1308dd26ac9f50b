package catalog

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"weir/internal/protocol/lineup"
)

// This file finds the images of programmes and of recordings.

// findProgrammeImage returns the image at the path of a [lineup.ProgrammeImage].
func (v *view) findProgrammeImage(path string) (ImageRef, bool) {
	wanted, ok := lineup.ParseProgrammeImage(path)
	if !ok {
		return ImageRef{}, false
	}
	at := time.Unix(int64(wanted.At), 0)
	for _, c := range v.withSum(wanted.Channel) {
		for _, p := range v.sharing(c, at, at.Add(time.Second)) {
			if ref := v.programmeRef(c, &p); v.serves(ref) && lineup.DigestOfImage(ref.URL+p.Salt) == wanted.Digest {
				ref.Passing = true
				return ref, true
			}
		}
	}
	return ImageRef{}, false
}

// programmeRef returns the reference to the image of a channel's programme. It is zero if there is none.
func (v *view) programmeRef(c *channel, p *Programme) ImageRef {
	if source, isFiled := c.filed.SourceOf(p); isFiled && p.Image != "" {
		return v.foreignRef(p.Image, source)
	}
	return ImageRef{URL: p.Picture()}
}

// serves reports whether the origin has an image itself, or may fetch it.
func (v *view) serves(ref ImageRef) bool {
	if isPath(ref.URL) {
		return lineup.IsImage(ref.URL) || lineup.IsStoredImage(ref.URL)
	}
	return v.imagePath(ref) != ref.URL
}

// stillOf returns the image for the programmes that air a video, or "". A wide one is best, as an episode's own image is.
func stillOf(f *film) string {
	if f.Series != "" {
		return cmp.Or(f.Image, f.Backdrop, f.SeriesBackdrop, f.SeriesImage)
	}
	return cmp.Or(f.Backdrop, f.Image)
}

// findRecordingImage returns the image at a [recordingImagePath]. It needs no lists.
func (v *view) findRecordingImage(path string) (ImageRef, bool) {
	name, _, _ := strings.Cut(strings.TrimPrefix(path, "/vod/"), "/")
	f := v.film(name)
	if f == nil || path != recordingImagePath(f) {
		return ImageRef{}, false
	}
	return v.recordingRef(f)
}

// recordingRef returns the image of a recording: that of its programme, or else a frame.
func (v *view) recordingRef(f *film) (ref ImageRef, ok bool) {
	if f.Channel == "" {
		return ref, false
	}
	if v.serves(f.picture) {
		ref = f.picture
	}
	if c := v.table.get(f.Channel); v.contents.TakesFrames && (c == nil || !c.Radio) {
		ref.Frame = frameOf(f)
	}
	return ref, ref != ImageRef{}
}

// frameOf returns the [ImageRef.Frame] of a recording. A later one of the same name has another.
func frameOf(f *film) string {
	return fmt.Sprintf("/vod/%s/%d-%d", f.Name, f.Start.UnixMilli(), f.Duration.Milliseconds())
}

// recordingImagePath returns the path of a poster, so that edges show a frame only to those who may have the recording.
func recordingImagePath(f *film) string { return "/vod/" + f.Name + "/poster.jpg" }
