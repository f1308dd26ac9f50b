package apps

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/edge/internal/request"
	"weir/internal/protocol/catchup"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

const timeshiftPath = "/streaming/timeshift.php"

// isXtream reports whether a path is one of the Xtream Codes API. A channel's own files are never named by digits alone.
func isXtream(path string) bool {
	switch first, rest, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/"); first {
	case "vod", "catalog", "play", "embed":
		return false
	case "movie", "series", "timeshift":
		return rest != ""
	case "live":
		if strings.Count(rest, "/") == 2 {
			rest = strings.TrimSuffix(rest[strings.IndexByte(rest, '/')+1:], ".mp4") // or the origin would get the password
		}
		fallthrough
	default:
		if _, file, ok := strings.Cut(rest, "/"); ok {
			return file != "" && (file[0] <= '9' || file[0] == 'u' || file[0] == 'n') && idFile.MatchString(file)
		}
	}
	return path == "/player_api.php" || path == "/panel_api.php" || path == "/get.php" || path == "/xmltv.php" || path == timeshiftPath
}

// Apps write "undefined" or "null" for an ID that they lack, and such a path has the password all the same.
var idFile = regexp.MustCompile(`^(\d{1,10}|undefined|null)(\.(ts|m3u8|jpg))?$`)

// A mediaRequest is what a media URL of the API says.
type mediaRequest struct {
	form           // with the name and the password
	id, extension  string
	minutes, start string // of catch-up
	catchUp        bool
}

func parseMedia(req *web.Request) (m mediaRequest, err error) {
	file := ""
	if req.Path == timeshiftPath {
		if m.form, err = formOf(req); err != nil {
			return m, err
		}
		file, m.minutes, m.start, m.catchUp = m.Get("stream"), m.Get("duration"), m.Get("start"), true
	} else {
		parts := strings.Split(web.EscapePath(req.Path), "/")[1:]
		for i := range parts {
			parts[i] = unescape(parts[i])
		}
		switch {
		case len(parts) == 6 && parts[0] == "timeshift":
			m.minutes, m.start, m.catchUp = parts[3], parts[4], true
			fallthrough
		case len(parts) == 4:
			parts = parts[1:]
		case len(parts) != 3:
			return m, refusal(http.StatusNotFound, "no_such_path", "the Xtream Codes API has /movie/USER/PASSWORD/ID.mp4 and /timeshift/USER/PASSWORD/MINUTES/START/ID.ts")
		}
		file, m.Values = parts[len(parts)-1], map[string][]string{"username": {parts[0]}, "password": {parts[1]}}
	}
	m.id, m.extension, _ = strings.Cut(file, ".")
	m.extension = cmp.Or(m.extension, m.Get("extension"))
	return m, nil
}

// serveMedia serves MPEG-TS, files and images in place, since not every app follows a redirect. It redirects to HLS,
// whose relative URIs then have the link.
func (s *Server) serveMedia(ctx context.Context, req *web.Request) (*web.Response, error) {
	m, err := parseMedia(req)
	if err != nil {
		return nil, err
	}
	a, err := s.login(req, m.form)
	if err != nil {
		return nil, err
	}
	if a.Refusal != nil {
		return nil, a.Refusal
	}
	l, err := s.opts.Lineups.Get(ctx)
	if err != nil {
		return nil, err
	}
	id, _ := strconv.Atoi(m.id) // 0 is no entry's
	e := l.ByID(id)
	if err := a.refusalOf(e); err != nil { // the redirect would name a title that the packages lack
		s.reportRefusal(req, a, e, err)
		return nil, err
	}
	if e.Encrypted && m.extension != "jpg" { // many apps choose the extension themselves
		m.extension = "m3u8"
	}
	path, err := m.path(e, req.Query, cmp.Or(s.opts.Xtream(), time.UTC))
	if err != nil {
		return nil, err
	}
	if m.extension == "m3u8" {
		return catchup.Redirect(a.Site + a.Prefix + cmp.Or(betterForm(req, path), path)), nil
	}
	own := req.Clone()
	own.Path, own.Sent, own.Query, own.Body, own.Counted = a.Prefix+path, "", "", nil, true
	if own.Method == http.MethodPost {
		own.Method = http.MethodGet
	}
	resp, err := s.opts.Edge.Serve(ctx, own)
	if err == nil && m.extension == "jpg" { // a shared cache would keep it under a URL with the password
		resp.Header.Set("Cache-Control", "private, no-cache")
	}
	return resp, err
}

// path returns weir's own.
func (m *mediaRequest) path(e *lineup.Entry, query string, zone *time.Location) (string, error) {
	span, _ := catchup.Shifted(query)
	switch {
	case m.extension == "jpg":
		if !isOwnImage(e.Image) {
			return "", refusal(http.StatusNotFound, "no_such_stream", "the origin has no image of this channel or video")
		}
		return e.Image, nil
	case !e.IsChannel() && m.catchUp:
		return "", refusal(http.StatusNotFound, "no_such_stream", "only channels have catch-up, and this ID is a video's")
	case !e.IsChannel() && m.extension == "mkv":
		return e.Dir + "video.mkv", nil
	case !e.IsChannel() && !slices.Contains([]string{"m3u8", "ts"}, m.extension):
		return e.Dir + "video.mp4", nil
	case !e.IsChannel():
		span = ""
	case m.catchUp:
		start, ok := parseStart(m.start, zone)
		minutes, err := strconv.ParseFloat(m.minutes, 64)
		if !ok || err != nil || !(minutes > 0) {
			return "", refusal(http.StatusBadRequest, "bad_span", "catch-up needs a duration in minutes, and a start such as 2026-11-25:20-15")
		}
		span = catchup.Span(start.Unix(), max(1, int64(60*min(minutes, 24*60))))
	case span == "" && m.extension != "m3u8" && e.HasReplay(time.Now().Unix()): // in HLS the origin leads there
		span = catchup.Span(e.Event.Start, e.Event.End-e.Event.Start)
	}
	if m.extension == "m3u8" {
		return e.AppPlaylist(span), nil
	}
	return e.Dir + span + "index.ts", nil
}

// isOwnImage reports whether an image is one that only a viewer with a link gets.
func isOwnImage(image string) bool {
	return lineup.DirOf(image) != "" || request.IsCatalog(image)
}

var startPattern = regexp.MustCompile(`^(\d{4})-(\d\d?)-(\d\d?)[:_ T+-](\d\d?)[-:](\d\d?)(?:[-:](\d\d?))?$`)

// parseStart reads the start of catch-up in the many ways that apps write it.
func parseStart(text string, zone *time.Location) (time.Time, bool) {
	unix, err := strconv.ParseInt(text, 10, 64)
	t := time.Unix(unix, 0)
	if m := startPattern.FindStringSubmatch(text); m != nil {
		t, err = time.ParseInLocation("2006-1-2 15:4:5", fmt.Sprintf("%s-%s-%s %s:%s:%s", m[1], m[2], m[3], m[4], m[5], cmp.Or(m[6], "0")), zone)
	}
	return t, err == nil && t.Year() > 2001 && t.Year() < 2255
}
