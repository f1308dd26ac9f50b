package hlsfolder

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/playlist"
)

const (
	maxDepth     = 4    // directories below the folder in which the top playlist is looked for
	maxSearched  = 1024 // playlists, and directories of one depth
	namesInError = 5
)

// A top is where a video begins: a multivariant playlist, or a lone media playlist with those that packagers put beside it.
type top struct {
	regularFile
	multi             *playlist.Multivariant // set by readTop; nil: it is a media playlist
	lone              bool
	iframes, captions []regularFile // beside a lone one
}

// findTop searches the folder, one depth after the other, until it has found playlists.
func (c *checker) findTop() (*top, error) {
	dirs := []string{"."}
	for range maxDepth + 1 {
		var names, below []string
		for _, dir := range dirs[:min(len(dirs), maxSearched)] {
			entries, err := fs.ReadDir(c.fsys, dir)
			if err != nil {
				return nil, err
			}
			for _, e := range entries {
				switch ext := strings.ToLower(path.Ext(e.Name())); {
				case strings.HasPrefix(e.Name(), ".") || e.Name() == "__MACOSX": // macOS leaves ._index.m3u8 on other file systems
				case e.IsDir():
					below = append(below, path.Join(dir, e.Name()))
				case ext == ".m3u8" || ext == ".m3u":
					names = append(names, path.Join(dir, e.Name()))
				}
			}
		}
		if len(names) > 0 {
			return c.chooseTop(names[:min(len(names), maxSearched)])
		}
		dirs = below
	}
	return nil, errors.New("the folder has no .m3u8 file")
}

// chooseTop chooses among the playlists of one depth.
func (c *checker) chooseTop(names []string) (*top, error) {
	var (
		multi, media []regularFile
		t            top
		unreadable   error
	)
	for _, name := range names {
		at, err := c.tree.find(name)
		var text []byte
		if err == nil {
			text, err = c.readPlaylist(at)
		}
		switch kind := playlist.Kind(text); {
		case err != nil || kind == "":
			unreadable = cmp.Or(unreadable, fmt.Errorf("%s: %w", name, cmp.Or(err, errors.New("it lists nothing"))))
		case kind == playlist.KindMultivariant:
			multi = append(multi, at)
		case bytes.Contains(text, []byte("\n#EXT-X-I-FRAMES-ONLY")):
			t.iframes = append(t.iframes, at)
		case bytes.Contains(text, []byte("vtt\n")):
			t.captions = append(t.captions, at)
		default:
			media = append(media, at)
		}
	}
	isUsual := func(at regularFile) bool {
		return slices.Contains([]string{"index", "master", "main", "playlist"}, strings.TrimSuffix(strings.ToLower(at.name), ".m3u8"))
	}
	if usual := slices.DeleteFunc(slices.Clone(multi), func(at regularFile) bool { return !isUsual(at) }); len(usual) == 1 {
		multi = usual
	}
	switch {
	case len(multi) == 1:
		return &top{regularFile: multi[0]}, nil
	case len(multi) > 1:
		return nil, fmt.Errorf("there are several multivariant playlists (%s): keep one", listOf(multi))
	case unreadable != nil: // it may be the multivariant playlist
		return nil, unreadable
	case len(media) != 1:
		return nil, fmt.Errorf("no multivariant playlist says how to play %s: add one", listOf(slices.Concat(media, t.captions, t.iframes)))
	}
	t.regularFile, t.lone = media[0], true
	return &t, nil
}

func listOf(all []regularFile) string {
	var names []string
	for _, at := range all[:min(len(all), namesInError)] {
		names = append(names, at.name)
	}
	if len(all) > len(names) {
		names = append(names, "...")
	}
	return strings.Join(names, ", ")
}

func (c *checker) readPlaylist(at regularFile) ([]byte, error) {
	text, err := c.read(at, playlist.MaxPushed)
	if err == nil {
		text, err = plain(text)
	}
	if err == nil && !bytes.HasPrefix(text, []byte("#EXTM3U")) {
		err = errors.New("it does not begin with #EXTM3U")
	}
	return text, err
}

// readTop reads all playlists, and finds the files that they name.
func (c *checker) readTop(t *top) error {
	if t.lone {
		for _, at := range slices.Concat([]regularFile{t.regularFile}, t.iframes, t.captions) {
			if _, err := c.readMedia(at); err != nil {
				return err
			}
		}
		return nil
	}
	text, err := c.readPlaylist(t.regularFile)
	if err == nil {
		text, err = mapURIs(text, func(tag, uri string) (string, error) { return c.topURI(path.Dir(t.name), tag, uri) })
	}
	if err == nil {
		t.multi, err = playlist.ParseMultivariant(text)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", t.name, err)
	}
	for _, v := range t.multi.Variants {
		for kind, group := range map[string]string{"AUDIO": v.Audio, "SUBTITLES": v.Subtitles} {
			if group != "" && !slices.ContainsFunc(t.multi.Renditions, func(r playlist.Rendition) bool { return r.Type == kind && r.GroupID == group }) {
				return fmt.Errorf("%s: no EXT-X-MEDIA is of the %s group %q, which %s names", t.name, kind, group, v.URI)
			}
		}
	}
	c.setText(Index, text)
	return nil
}

// topURI adds what a URI of the multivariant playlist names, and returns the URI that the stored playlist has for it.
func (c *checker) topURI(dir, tag, uri string) (string, error) {
	if (tag == "EXT-X-SESSION-KEY" || tag == "EXT-X-CONTENT-STEERING") && isRemote(uri) {
		return uri, nil
	}
	at, err := c.tree.resolve(dir, uri)
	if err != nil {
		return "", err
	}
	if tag != "" && tag != "EXT-X-MEDIA" && !strings.HasSuffix(tag, "-STREAM-INF") {
		_, err = c.need(at)
		return relative(".", at.name), err
	}
	l, err := c.readMedia(at)
	if err != nil {
		return "", err
	}
	return relative(".", l.Path), nil
}

// describe fills in what the video is. A lone media playlist gets a multivariant playlist from what its media say.
func (c *checker) describe(t *top) error {
	if t.lone {
		t.multi = c.multivariantOf(t)
		c.Bytes += c.setText(Index, t.multi.Append(nil)).size
	}
	variants := slices.Clone(t.multi.Variants)
	slices.SortStableFunc(variants, func(a, b playlist.Variant) int { return cmp.Compare(b.Bandwidth, a.Bandwidth) })
	var first *mediaList // with video
	for _, v := range variants {
		l := c.lists[slices.IndexFunc(c.lists, func(l *mediaList) bool { return l.Path == pathOf(".", v.URI) })]
		name := strconv.FormatInt((v.Bandwidth+500)/1000, 10) + "k"
		if height := cmp.Or(v.Height, videoOf(l.tracks).Height); height > 0 {
			name = strconv.Itoa(height) + "p"
			first = cmp.Or(first, l)
			if (l.duration - first.duration).Abs() > time.Duration(max(l.target, first.target)+1)*time.Second {
				return fmt.Errorf("%s lasts %v, and %s %v: one is incomplete", first.name, first.duration, l.name, l.duration)
			}
		}
		c.Duration, c.Renditions = max(c.Duration, l.duration), with(c.Renditions, name)
	}
	for _, r := range t.multi.Renditions {
		switch r.Type {
		case "AUDIO":
			c.Languages = with(c.Languages, r.Language)
		case "SUBTITLES":
			c.Subtitles, c.Subtitled = with(c.Subtitles, r.Language), true
		}
	}
	return nil
}

// with adds a name to a list, unless the list has it, or it is no language tag or name of a rendition.
func with(list []string, name string) []string {
	if name == "" || name == "und" || len(name) > 35 || slices.Contains(list, name) {
		return list
	}
	return append(list, name)
}

func videoOf(tracks []cmaf.Track) cmaf.Track {
	if i := slices.IndexFunc(tracks, func(t cmaf.Track) bool { return t.Kind == cmaf.Video }); i >= 0 {
		return tracks[i]
	}
	return cmaf.Track{}
}

func (c *checker) multivariantOf(t *top) *playlist.Multivariant {
	l := c.listOf[t.name]
	video := videoOf(l.tracks)
	v := playlist.Variant{URI: relative(".", l.Path), Bandwidth: l.peak, Width: video.Width, Height: video.Height}
	var codecs []string
	for _, track := range l.tracks {
		if track.Kind == cmaf.Video || track.Kind == cmaf.Audio {
			codecs = with(codecs, track.Codec)
		}
	}
	if !slices.ContainsFunc(l.tracks, func(t cmaf.Track) bool { return t.Guessed || t.Protected }) { // none is better than a wrong one
		v.Codecs = strings.Join(codecs, ",")
	}
	m := &playlist.Multivariant{}
	for _, at := range t.captions {
		v.Subtitles = "subtitles"
		m.Renditions = append(m.Renditions, playlist.Rendition{Type: "SUBTITLES", GroupID: v.Subtitles,
			Name: strings.TrimSuffix(at.name, path.Ext(at.name)), URI: relative(".", c.listOf[at.name].Path)})
	}
	for _, at := range t.iframes {
		frames := c.listOf[at.name]
		m.IFrames = append(m.IFrames, playlist.IFrameVariant{URI: relative(".", frames.Path), Bandwidth: frames.peak, Width: v.Width, Height: v.Height})
	}
	m.Variants = []playlist.Variant{v}
	return m
}
