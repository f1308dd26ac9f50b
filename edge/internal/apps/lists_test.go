package apps

import (
	"context"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/transport/web"
)

// withLineup gives the origin another lineup, in one piece.
func (r *rig) withLineup(text string) {
	origin, documents := r.origin, lineuptest.Documents(text)
	r.origin = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if documents[req.Path] == "" {
			return origin.Serve(ctx, req)
		}
		return web.NewResponse(http.StatusOK, web.String(documents[req.Path]), "Weir-Catalog", "1"), nil
	})
}

// Apps can lock a channel, sort by numbers that do not repeat, and parse a video's date.
func TestTheAPIsFieldsComeFromTheCatalogue(t *testing.T) {
	r := newRig(t)
	r.withLineup(`{"groups": [{"name": "G", "id": 9}], "series": [{"name": "S", "id": 8, "year": 1999, "cast": ["Eve"]}], "channels": [
{"dir": "/live/a/", "id": 1, "number": 3, "adult": true}, {"dir": "/live/b/", "id": 2, "number": 3, "sub_number": 1, "tuner": "3.1"},
{"dir": "/live/c/", "id": 3, "number": 4}, {"dir": "/live/d/", "id": 4, "radio": true, "groups": ["G"]}],
"videos": [{"dir": "/vod/m/", "id": 5, "released": "2010-09-27", "cast": ["Ann", "Bob"], "directors": ["Cy"], "genres": ["Fantasy"], "tmdb_id": 45745},
{"dir": "/vod/e/", "id": 6, "series": "S"}]}`)
	channels := r.api("all", "get_live_streams")
	r.has(strings.Join(regexp.MustCompile(`"num":\d+|"is_adult":1`).FindAllString(channels, -1), " "), `"num":3 "is_adult":1 "num":5 "num":4 "num":6`)
	r.has(r.api("all", "get_live_streams&category_id=9"), `"num":6`, `"stream_type":"radio_streams"`)
	r.has(r.api("all", "get_vod_info&vod_id=5"), `"releasedate":"2010-09-27"`, `"cast":"Ann, Bob"`, `"director":"Cy"`, `"genre":"Fantasy"`, `"tmdb_id":45745`)
	r.has(r.api("all", "get_series"), `"releaseDate":"1999-01-01"`, `"cast":"Eve"`)
	r.has(r.get("/s/all/lineup.json"), `"GuideNumber":"3.1"`)
	r.has(r.get("/panel_api.php?username=all&password=PASS"), `"auth":1`)
}

// A media server can add the tuner, scan it, and read a list without movies.
func TestAMediaServerFindsAllOfATuner(t *testing.T) {
	r := newRig(t)
	r.has(r.get("/s/red/device.xml"), "<URLBase>"+site+"/s/red</URLBase>", "<UDN>uuid:")
	scan := &web.Request{Method: http.MethodPost, Path: "/s/red/lineup.post", Query: "scan=start"}
	if resp, err := r.Respond(t.Context(), r.KindOf(scan), scan); err != nil || resp.Status != http.StatusOK {
		t.Errorf("a scan: %v, %v", resp, err)
	}
	r.browse("red", "/playlist.m3u")
	if list := r.get("/s/red/channels.m3u"); strings.Count(list, "\n"+site+"/s/red/live/red-") != 65 || strings.Count(list, "#EXTINF") != 65 {
		t.Errorf("the list of channels:\n%.500s", list)
	}
	v := r.viewer("red")
	v.Prefix, v.Query = "", "?token=T"
	r.has(r.text(r.channelList(t.Context(), &web.Request{Method: "GET"}, v, r.opts.Lineups.Load())), site+"/live/red-0/ts.m3u8?token=T\n")
}

// A subscriber is offered no channel that would get 403.
func TestListsLeaveOutChannelsAboveTheViewersQuality(t *testing.T) {
	r := newRig(t)
	r.withLineup(`{"videos": [], "channels": [{"dir": "/live/red-0/", "id": 1, "lowest": {"height": 1080}},
{"dir": "/live/red-2/", "id": 2, "lowest": {"height": 720}}, {"dir": "/live/red-4/", "id": 3}, {"dir": "/live/red-6/", "id": 4, "lowest": {"height": 1080}}]}`)
	v := r.viewer("all")
	v.Most.Height, v.Free = 720, func(path string) bool { return strings.Contains(path, "red-6") }
	for _, path := range []string{"/playlist.m3u", indexPath} {
		text := r.text(r.Browse(t.Context(), &web.Request{Method: "GET"}, path, v))
		r.has(text, "red-2", "red-4", "red-6")
		if strings.Contains(text, "red-0") {
			t.Errorf("%s has the channel in 1080p", path)
		}
	}
}
