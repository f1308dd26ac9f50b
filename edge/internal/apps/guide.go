package apps

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"html"
	"io"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/edge/internal/personal"
	"weir/edge/internal/request"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// GuidePath is that of the EPG in XMLTV.
const GuidePath = "/guide.xml"

const (
	maxLine = 2 << 20
	maxText = 2 << 30 // of a document that is read line by line
)

// rewritten returns what becomes of the lines of a document of the origin. It reads the document only if the result is
// not remembered, and never holds all of it. d lacks only Write, and the document's version in its Key.
func (s *Server) rewritten(ctx context.Context, req *web.Request, path string, d *personal.Shared, rewriter func(*web.Response) func(dst, line []byte) []byte) (*web.Response, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*fetchTimeout) // the result is for other viewers, too
	defer cancel()
	resp, err := fetch(ctx, s.opts.Edge, path)
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	d.Key, d.Type = append(d.Key, path, resp.Get("ETag")), resp.Get("Content-Type")
	if file := s.opts.Lineups.file; file != "" {
		d.Dir = filepath.Dir(file)
	}
	d.Write = func(w io.Writer) error {
		var text []byte
		rewrite := rewriter(resp)
		return eachLine(ctx, resp, func(line []byte) {
			text = rewrite(text[:0], line)
			_, _ = w.Write(text) // it does not fail
		})
	}
	return s.opts.Writer.Share(ctx, req, d)
}

func eachLine(ctx context.Context, resp *web.Response, do func(line []byte)) (err error) {
	out, in := io.Pipe()
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		_, err := web.Copy(ctx, in, resp.Body, 0)
		in.CloseWithError(err) // nil is the end
	}()
	defer func() { out.Close(); <-copied }()
	var r io.Reader = out
	if strings.EqualFold(resp.Get("Content-Encoding"), "gzip") {
		if r, err = gzip.NewReader(r); err != nil {
			return fmt.Errorf("decompress a document of the catalogue: %w", err)
		}
	}
	for lines, total := bufio.NewReaderSize(r, maxLine), int64(0); total < maxText; {
		line, err := lines.ReadSlice('\n')
		if err != nil && err != io.EOF {
			return fmt.Errorf("read a document of the catalogue: %w", err)
		}
		do(line)
		if err != nil {
			return nil
		}
		total += int64(len(line))
	}
	return fmt.Errorf("a document of the catalogue has more than %d GiB", maxText>>30)
}

// guide responds with the XMLTV of the viewer's channels, with times in a zone: some apps ignore their offsets. The
// origin writes each channel and each programme as one line.
func (s *Server) guide(ctx context.Context, req *web.Request, v *Viewer, l *lineup.Lineup, zone *time.Location) (*web.Response, error) {
	var ids []string
	channels := v.opened(l.Channels, nil)
	for _, e := range channels {
		ids = append(ids, e.GuideID)
	}
	slices.Sort(ids)
	logos := ownLogos(v.Site, channels)
	if len(logos) > 0 && !v.PublicSite && !s.logoSites.admit(v.Site, time.Now()) {
		logos = nil // all further sites share the EPG with the icons that the origin wrote
	}
	d := &personal.Shared{Key: []string{zone.String(), strings.Join(ids, "\n")}}
	for _, id := range ids {
		d.Key = append(d.Key, logos[id])
	}
	return s.rewritten(ctx, req, GuidePath, d, func(*web.Response) func(dst, line []byte) []byte {
		var last []byte // the programmes of a channel stand together
		var opens bool
		return func(dst, line []byte) []byte {
			programme, attribute := bytes.HasPrefix(line, []byte("<programme")), ` id="`
			if programme {
				attribute = ` channel="`
			} else if !bytes.HasPrefix(line, []byte("<channel")) {
				return append(dst, line...)
			}
			if id := valueOf(line, attribute); !bytes.Equal(id, last) {
				last = append(last[:0], id...)
				_, opens = slices.BinarySearch(ids, html.UnescapeString(string(id)))
			}
			if !opens {
				return dst
			}
			if !programme {
				line = withLogo(line, logos[html.UnescapeString(string(last))])
			}
			dst = append(dst, line...)
			if programme && zone.String() != "UTC" {
				moveTo(zone, valueOf(dst, ` start="`))
				moveTo(zone, valueOf(dst, ` stop="`))
			}
			return dst
		}
	})
}

// valueOf returns the part of a line between the first start of an attribute and the next quote.
func valueOf(line []byte, start string) []byte {
	_, rest, _ := bytes.Cut(line, []byte(start))
	value, _, _ := bytes.Cut(rest, []byte(`"`))
	return value
}

// moveTo overwrites a time of XMLTV with the same time in a zone.
func moveTo(zone *time.Location, text []byte) {
	const layout = "20060102150405 -0700"
	if t, err := time.Parse(layout, string(text)); err == nil {
		copy(text, t.In(zone).Format(layout))
	}
}

// m3u responds with the M3U list of what a viewer may watch. d and list say how its URLs get the viewer's credentials.
func (s *Server) m3u(ctx context.Context, req *web.Request, v *Viewer, l *lineup.Lineup, d *personal.Shared, list personal.List) (*web.Response, error) {
	d.Key = append(d.Key, l.Version, v.Reach, v.Site)
	if opens := list.Opens; !v.Most.Any() {
		list.Opens = func(path string) bool { return opens(path) && v.fits(l.Find(path)) }
	}
	return s.rewritten(ctx, req, request.ListPath, d, func(resp *web.Response) func(dst, line []byte) []byte {
		list.Base, list.Site = resp.Get(request.CatalogField), v.Site
		rewrite := list.Rewriter()
		return func(dst, line []byte) []byte {
			if d.Head != "" && bytes.HasPrefix(line, []byte("#EXTM3U")) {
				return dst
			}
			// Kodi pauses a channel by its catch-up only if it knows the format, and does not recognise MPEG-TS by itself.
			// The line stands first, since some apps take the one after #EXTINF for the URL.
			dst = rewrite(dst, line)
			if bytes.Contains(dst, []byte(".ts?utc={utc}")) {
				dst = slices.Insert(dst, 0, []byte("#KODIPROP:mimetype=video/mp2t\n")...)
			}
			return dst
		}
	})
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
