package apps

import (
	"bytes"
	"context"
	"io"
	"net/url"
	"slices"
	"strings"

	"weir/edge/internal/personal"
	"weir/edge/internal/request"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// m3u responds with the M3U list of what a viewer may watch. d and list say how its URLs get the viewer's credentials.
func (s *Server) m3u(ctx context.Context, req *web.Request, v *Viewer, l *lineup.Lineup, d *personal.Shared, list personal.List) (*web.Response, error) {
	blocks, err := s.choose(ctx, l, v, "m3u", func(e *lineup.Entry) bool { return v.Opens(e.AppPlaylist("")) && v.fits(e) })
	if err != nil {
		return nil, err
	}
	d.Key, d.Type = append(d.Key, request.ListPath, v.Site), lineup.M3UType
	list.Base, list.Site, list.Opens = v.Site, v.Site, func(string) bool { return true }
	if d.Head == "" {
		d.Parts = append(d.Parts, personal.Part{Write: func(w io.Writer) error {
			m := lineup.M3U{Base: v.Site}
			m.Head()
			return writeLines(w, m.Bytes(), list)
		}})
	}
	for _, b := range blocks {
		if b.chosen.isEmpty() {
			continue
		}
		d.Parts = append(d.Parts, personal.Part{
			Key:   b.piece.Hash + digits(b.nth) + " " + string(b.chosen),
			Write: func(w io.Writer) error { return writeBlock(w, b, list) },
		})
	}
	return s.opts.Writer.Share(ctx, req, d)
}

func writeBlock(w io.Writer, b block, list personal.List) error {
	m := lineup.M3U{Base: list.Base}
	for e := range b.all() {
		m.Add(e)
	}
	return writeLines(w, m.Bytes(), list)
}

// writeLines writes lines of a list with the viewer's URLs in them.
func writeLines(w io.Writer, lines []byte, list personal.List) error {
	rewrite := list.Rewriter()
	var text []byte
	for line := range bytes.Lines(lines) {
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
	var list personal.List
	d := &personal.Shared{Key: []string{channelsPath}}
	if v.Query == "" {
		list.Prefix, d.Fill = personal.Hole, v.Prefix
	} else {
		list.Query, d.Fill, d.Key = personal.Hole, v.Query, append(d.Key, "query")
	}
	channels := *v
	channels.Reach += " channels"
	channels.Opens = func(path string) bool { return strings.HasPrefix(path, "/live/") && v.Opens(path) }
	return s.m3u(ctx, req, &channels, l, d, list)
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
