package apps

import (
	"cmp"
	"context"
	"encoding/base64"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// An object is one of JSON. Apps insist on the types that Xtream Codes has, where many numbers are strings.
type object = map[string]any

// never is the expiry of a subscription without an end. Apps want a date, and some keep it in 32 bits.
const never = 2145916800

// An apiRequest is a request of a subscriber to the API.
type apiRequest struct {
	form
	req     *web.Request
	account *Account
	lineup  *lineup.Lineup
	zone    *time.Location
}

func (r *apiRequest) number(name string) int {
	n, _ := strconv.Atoi(r.Get(name)) // 0 stands for all that is no number
	return n
}

func (s *Server) serveAPI(ctx context.Context, req *web.Request) (*web.Response, error) {
	f, err := formOf(req)
	if err != nil {
		return nil, err
	}
	r := &apiRequest{form: f, req: req, zone: cmp.Or(s.opts.Xtream(), time.UTC)}
	serve := s.action(req.Path, f.Get("action"))
	r.account, err = s.login(req, f)
	switch {
	case serve == nil && web.StatusOf(err) == http.StatusForbidden: // only so do apps say that the password is wrong
		return jsonResponse(object{"user_info": object{"auth": 0}})
	case err != nil:
		return nil, err
	case serve == nil:
		r.lineup = s.opts.Lineups.Load() // a login does not wait for an origin
		return r.profile()
	case r.account.Refusal != nil:
		return nil, r.account.Refusal
	}
	if isGuide(req.Path, f.Get("action")) {
		if err := s.opts.Edge.AdmitGuide(); err != nil {
			return nil, err
		}
	}
	if r.lineup, err = s.opts.Lineups.Get(ctx); err != nil {
		return nil, err
	}
	return serve(ctx, r)
}

// IsGuide reports whether the URL of a request to the API is that of an EPG.
func IsGuide(req *web.Request) bool {
	query, _ := url.ParseQuery(req.Query) // it leaves out what is malformed
	return isGuide(oneSlash(req.Path), query.Get("action"))
}

func isGuide(path, action string) bool {
	return path == "/xmltv.php" || action == "get_short_epg" || action == "get_simple_data_table" || action == "get_simple_date_table"
}

// action returns what responds to a request, or nil for the account, which apps request by many names.
func (s *Server) action(path, name string) func(context.Context, *apiRequest) (*web.Response, error) {
	switch {
	case path == "/get.php":
		return s.xtreamList
	case path == "/xmltv.php":
		return func(ctx context.Context, r *apiRequest) (*web.Response, error) {
			return s.guide(ctx, r.req, &r.account.Viewer, r.lineup, r.zone)
		}
	}
	switch name {
	case "get_live_categories", "get_vod_categories", "get_series_categories", "get_live_streams", "get_vod_streams", "get_series":
		return s.list
	case "get_vod_info":
		return movieInfo
	case "get_series_info":
		return seriesInfo
	}
	if isGuide(path, name) {
		return s.programmes
	}
	return nil
}

func (r *apiRequest) profile() (*web.Response, error) {
	site, err := url.Parse(r.account.Site)
	if err != nil {
		return nil, refusal(http.StatusBadRequest, "bad_host", "the Host field is no name or address")
	}
	a, now, status := r.account, time.Now(), "Active"
	if a.Suspended {
		status = "Disabled"
	} else if a.Expired(now) {
		status = "Expired"
	}
	port, securePort := cmp.Or(site.Port(), "80"), "443"
	if site.Scheme == "https" { // some apps take port whatever the protocol is
		securePort = cmp.Or(site.Port(), securePort)
		port = securePort
	}
	host := strings.TrimSuffix(site.Host, ":"+site.Port()) // apps make URLs of it, so an IPv6 address keeps its brackets
	return jsonResponse(object{
		"user_info": object{"username": a.Name, "password": r.Get("password"), "message": "", "auth": 1, "status": status,
			"exp_date": digits(cmp.Or(a.End(), never)), "is_trial": "0", "active_cons": digits(a.Playing()), "created_at": digits(a.Created),
			"max_connections": digits(a.Subscriber.Streams), "allowed_output_formats": a.outputFormats(r.lineup)},
		"server_info": object{"url": host, "port": port, "https_port": securePort, "server_protocol": site.Scheme, "rtmp_port": "0",
			"timezone": r.zone.String(), "timestamp_now": now.Unix(), "time_now": now.In(r.zone).Format(time.DateTime)},
	})
}

func digits[N int | int64](n N) string { return strconv.FormatInt(int64(n), 10) }

// entry returns the channel or video whose ID a parameter has, or nil if the subscriber's packages lack it.
func (r *apiRequest) entry(parameter string, channel bool) *lineup.Entry {
	if e := r.lineup.ByID(r.number(parameter)); e != nil && e.IsChannel() == channel && r.account.opens(e) {
		return e
	}
	return nil
}

// programmes responds with the next few of a channel, or with its whole EPG.
func (s *Server) programmes(ctx context.Context, r *apiRequest) (_ *web.Response, err error) {
	var all []lineup.Programme
	e, now := r.entry("stream_id", true), time.Now()
	if e != nil {
		if all, err = s.Programmes(ctx, e.Name()); err != nil {
			return nil, err
		}
	}
	short := r.Get("action") == "get_short_epg"
	if short {
		all = upcoming(all, now, cmp.Or(max(r.number("limit"), 0), 4))
	}
	listings := make([]object, len(all))
	for i, p := range all {
		end := p.End.In(r.zone).Format(time.DateTime)
		listings[i] = object{"id": digits(p.Start.Unix()), "epg_id": digits(e.ID), "channel_id": e.GuideID, "lang": "",
			"title": base64.StdEncoding.EncodeToString([]byte(p.Title)), "description": base64.StdEncoding.EncodeToString([]byte(p.Description)),
			"start": p.Start.In(r.zone).Format(time.DateTime), "end": end, "stop": end,
			"start_timestamp": digits(p.Start.Unix()), "stop_timestamp": digits(p.End.Unix()),
			"now_playing": flag(!p.Start.After(now) && p.End.After(now)),
			"has_archive": flag(!p.End.After(now) && p.Start.Unix() >= now.Unix()-e.CatchUp)}
		if short { // some clients read it so, and others prefer stop_timestamp or stop
			listings[i]["end"] = digits(p.End.Unix())
		}
	}
	return jsonResponse(object{"epg_listings": listings})
}

// upcoming returns the first n programmes that are not over.
func upcoming(all []lineup.Programme, now time.Time, n int) (found []lineup.Programme) {
	for _, p := range all {
		if len(found) < n && p.End.After(now) {
			found = append(found, p)
		}
	}
	return found
}

func flag(b bool) int {
	if b {
		return 1
	}
	return 0
}
