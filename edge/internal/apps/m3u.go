package apps

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"iter"
	"net/url"
	"slices"
	"strings"

	"weir/edge/internal/personal"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/internal/base/loadcache"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// blockEntries is how many entries of the origin's list make a part of a viewer's. Viewers who may watch the same of
// those share that part, whatever else their packages have. It is a multiple of 8.
const blockEntries = 256

// An originList is the origin's M3U list. It never changes.
type originList struct {
	version, contentType string
	base                 string   // what its URLs begin with
	blocks               [][]byte // each but the last ends with the URL of its last entry
}

// loadList returns the origin's list, and reads each version once.
func (s *Server) loadList(ctx context.Context) (*originList, error) {
	resp, err := fetch(ctx, s.opts.Edge, request.ListPath)
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	o := &originList{version: versionOf(resp), contentType: resp.Get("Content-Type"), base: resp.Get(request.CatalogField)}
	return loadcache.Compute(ctx, s.originLists, o.version+o.base, func() (*originList, int64, error) {
		text, err := playlistio.TextOf(ctx, resp, maxLineup)
		if err != nil {
			return nil, 0, fmt.Errorf("read %s: %w", request.ListPath, err)
		}
		o.cut(text)
		return o, int64(len(text)), nil
	})
}

func (o *originList) cut(text []byte) {
	prefix := []byte(o.base + "/")
	var from, to, entries int
	for line := range bytes.Lines(text) {
		to += len(line)
		if bytes.HasPrefix(line, prefix) {
			entries++
		}
		if entries == blockEntries {
			o.blocks = append(o.blocks, text[from:to])
			from, entries = to, 0
		}
	}
	o.blocks = append(o.blocks, text[from:])
}

// paths returns the path of each entry.
func (o *originList) paths() iter.Seq[string] {
	return func(yield func(string) bool) {
		prefix := []byte(o.base + "/")
		for _, block := range o.blocks {
			for line := range bytes.Lines(block) {
				if bytes.HasPrefix(line, prefix) && !yield(string(bytes.TrimSpace(line[len(o.base):]))) {
					return
				}
			}
		}
	}
}

// m3u responds with the M3U list of what a viewer may watch. d and list say how its URLs get the viewer's credentials.
func (s *Server) m3u(ctx context.Context, req *web.Request, v *Viewer, l *lineup.Lineup, d *personal.Shared, list personal.List) (*web.Response, error) {
	o, err := s.loadList(ctx)
	if err != nil {
		return nil, err
	}
	d.Key = append(d.Key, request.ListPath, o.version, o.base, l.Version)
	chosen, err := s.choose(ctx, v, d.Key, func(add func(bool)) {
		for path := range o.paths() {
			add(list.Opens(path) && (v.Most.Any() || v.fits(l.Find(path))))
		}
	})
	if err != nil {
		return nil, err
	}
	d.Key = append(d.Key, v.Site)
	d.Type, d.Dir = o.contentType, s.dir()
	list.Base, list.Site = o.base, v.Site
	if d.Fill == "" { // the viewer has no credentials
		list.Prefix = ""
	}
	for i, block := range o.blocks {
		bits := chosen.part(i*blockEntries, blockEntries)
		d.Parts = append(d.Parts, personal.Part{
			Key:   digits(i) + " " + string(bits),
			Write: func(w io.Writer) error { return writeBlock(w, block, bits, list, d.Head != "") },
		})
	}
	return s.opts.Writer.Share(ctx, req, d)
}

// writeBlock writes the chosen entries of a block. With ownHead it leaves out the first line of the list.
func writeBlock(w io.Writer, block []byte, chosen choice, list personal.List, ownHead bool) error {
	entry := -1
	list.Opens = func(string) bool { // the rewriter calls it once for each entry
		entry++
		return chosen.has(entry)
	}
	rewrite := list.Rewriter()
	var text []byte
	for line := range bytes.Lines(block) {
		if ownHead && bytes.HasPrefix(line, []byte("#EXTM3U")) {
			continue
		}
		// Kodi pauses a channel by its catch-up only if it knows the format, and does not recognise MPEG-TS by itself.
		// The line stands first, since some apps take the one after #EXTINF for the URL.
		text = rewrite(text[:0], line)
		if bytes.Contains(text, []byte(".ts?utc={utc}")) {
			text = slices.Insert(text, 0, []byte("#KODIPROP:mimetype=video/mp2t\n")...)
		}
		if _, err := w.Write(text); err != nil {
			return err
		}
	}
	return nil
}

// channelList responds with the M3U list without videos, of which a media server would make channels.
func (s *Server) channelList(ctx context.Context, req *web.Request, v *Viewer, l *lineup.Lineup) (*web.Response, error) {
	list := personal.List{Opens: func(path string) bool { return strings.HasPrefix(path, "/live/") && v.Opens(path) }}
	d := &personal.Shared{Key: []string{channelsPath}}
	if v.Query == "" {
		list.Prefix, d.Fill = personal.Hole, v.Prefix
	} else {
		list.Query, d.Fill, d.Key = personal.Hole, v.Query, append(d.Key, "query")
	}
	return s.m3u(ctx, req, v, l, d, list)
}

// xtreamList responds to get.php with the M3U list, with the API's URLs in it.
func (s *Server) xtreamList(ctx context.Context, r *apiRequest) (*web.Response, error) {
	a, live := r.account, ".ts"
	if output := r.Get("output"); output == "m3u8" || output == "hls" {
		live = ".m3u8"
	}
	guide := a.Site + "/xmltv.php?username=" + escape(a.Name) + "&password=" + escape(r.Get("password"))
	d := &personal.Shared{Key: []string{live}, Head: `#EXTM3U url-tvg="` + guide + `" x-tvg-url="` + guide + "\"\n", Fill: escape(a.Name) + "/" + escape(r.Get("password"))}
	return s.m3u(ctx, r.req, &a.Viewer, r.lineup, d, personal.List{
		Opens: func(path string) bool { // the list may be newer than the lineup
			e := r.lineup.Find(path)
			return e != nil && e.ID != 0 && a.Opens(path)
		},
		Translate: func(dst []byte, path, entry string) []byte {
			e, area, end := r.lineup.Find(entry), "/movie/", live
			switch {
			case e == nil:
				return append(dst, path...)
			case e.IsChannel():
				area = "/live/"
			case isEpisode(e):
				area = "/series/"
			}
			if e.Encrypted || !e.IsChannel() {
				end = "." + container(e)
			}
			if strings.Contains(path, "{utc}") {
				end += "?utc={utc}&utcend={utcend}" // after a pause, Kodi reads this with the demuxer of the live stream
			} else if path != entry {
				end = ".jpg"
			}
			return append(dst, area+personal.Hole+"/"+digits(e.ID)+end...)
		}})
}

// escape returns a text as it may stand in a path, in a query and in an attribute of M3U.
func escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }
