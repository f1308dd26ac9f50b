package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A feature is a row of the table: something that an operator or a viewer does. Its steps are separated by "; ".
//
//	METHOD PATH BODY   a request to the first machine
//	weir ARGUMENTS     a command there
//	keep FIELD STEP    does the step, and makes a field of its JSON a $name
//	until WORD PATH    waits until all machines respond with the word
//	join ROLE          adds a machine
//	restart            restarts the first machine
//
// $i counts the repetitions. The rows of a page or an app make the requests that it makes.
type feature struct {
	what  string
	kind  kind
	steps string
}

// A kind says how a feature is measured.
type kind int

const (
	read   kind = iota // the mean of several times after the first
	change             // the mean of several times, with all the work that follows
	once               // one time, with all the work that follows
	rest               // the share of a core while nothing is done, which is taken off the rows below
)

// features returns the rows. Later ones use what earlier ones have made.
func features() []feature {
	const (
		api    = "/api/v1"
		app    = "$link/catalog/viewer/v1"
		login  = "?username=user0&password=secret-of-0"
		xtream = "/player_api.php" + login + "&action="
	)
	return []feature{
		{"idle, with only videos", rest, ""},
		{"command: preview a list", once, "weir source add partner $partner/list.m3u --dry-run"},
		{"command: import a list", once, "weir source add partner $partner/list.m3u; until channel-1 " + api + "/channels/channel-1"},
		{"idle, with channels", rest, ""},
		{"API: add packages", once, `PUT ` + api + `/packages/full {"all": true}; PUT ` + api + `/packages/basic {"groups": ["Group 1"]}`},
		{"command: preview subscribers' CSV", once, "weir subscribers import $dir/subscribers.csv --dry-run"},
		{"command: import subscribers, until edges admit them", once, "weir subscribers import $dir/subscribers.csv; keep link GET " + api + "/subscribers/user0; until Active " + xtream},
		{"command: add an EPG, until apps have it", once, "weir settings set catalog.guide=$partner/epg.xml; until Show " + app + "/grid?channel=channel-0"},
		{"idle", rest, ""},

		{"command: status", read, "weir status"},
		{"command: list channels", read, "weir channel list"},
		{"command: show a channel", read, "weir channel show channel-1"},
		{"command: list videos", read, "weir vod list"},
		{"command: show a subscriber", read, "weir subscribers show user1"},
		{"command: export subscribers", once, "weir subscribers export"},
		{"command: make a snapshot", once, "keep id weir snapshots make --json"},
		{"command: preview a subscriber's return from it", once, "weir snapshots restore $id --subscriber user1"},
		{"command: refresh an unchanged list", once, "weir source refresh partner"},
		{"command: refresh a list with new URLs", once, "GET $partner/move; weir source refresh partner"},

		{"API: metrics", read, "GET /metrics"},
		{"API: find a subscriber by external ID", read, "GET " + api + "/subscribers?external_id=$i"},
		{"API: add a subscriber", change, `PUT ` + api + `/subscribers/new$i {"packages": ["basic"]}`},
		{"API: renew a subscriber", change, `PATCH ` + api + `/subscribers/new$i {"expires": "2099-01-31"}`},
		{"API: remove a subscriber", change, "DELETE " + api + "/subscribers/new$i"},
		{"API: change a package", change, `PUT ` + api + `/packages/basic {"groups": ["Group 1"], "videos": ["video-0000$i"]}`},
		{"API: add a channel", change, `PUT ` + api + `/channels/new$i/encoder {"input": ["$partner/new.m3u8"], "on_demand": true}`},
		{"API: change a channel's input", change, `PUT ` + api + `/channels/new$i/encoder {"input": ["$partner/other.m3u8"], "on_demand": true}`},
		{"API: remove a channel", change, "DELETE " + api + "/channels/new$i"},
		{"API: rename a channel", change, `PATCH ` + api + `/catalog/channels/channel-0 {"title": "Name $i", "stream_id": 7}`},
		{"API: rename a video", change, `PATCH ` + api + `/catalog/films/video-00001 {"title": "Name $i"}`},
		{"API: change a setting", change, `PATCH ` + api + `/settings {"set": {"brand.name": "Name $i"}}`},
		{"API: change a default of channels", change, `PATCH ` + api + `/settings {"set": {"channels.defaults.linger": "7${i}s"}}`},
		{"API: make a stream key", change, `POST ` + api + `/publishers {"name": "studio$i", "channels": ["studio$i"]}`},
		{"API: make a link", change, `POST ` + api + `/links {"all": true}`},
		{"API: revoke tokens", change, `POST ` + api + `/revocations {"subject": "gone$i"}`},
		{"API: purge a channel", change, `POST ` + api + `/purge {"channel": "channel-1"}`},

		{"page: frame", read, "GET " + api + "/node"},
		{"page: overview", read, "GET " + api + "/channels?state=live&order=number&limit=6; GET " + api + "/channels?state=problem&order=number&limit=6; GET " + api + "/viewers"},
		{"page: machines", read, "GET " + api + "/machines; GET " + api + "/membership; GET " + api + "/store/conflicts"},
		{"page: channels", read, "GET " + api + "/channels?order=status&limit=50"},
		{"page: search channels", read, "GET " + api + "/channels?order=status&limit=50&q=channel+1$i"},
		{"page: partners' lists", read, "GET " + api + "/sources"},
		{"page: a list's channels", read, "GET " + api + "/sources/partner; GET " + api + "/sources/partner/channels?limit=50"},
		{"page: EPG", read, "GET " + api + "/catalog/channels?limit=50; GET " + api + "/recordings"},
		{"page: choose a channel's EPG", read, "GET " + api + "/catalog/stations?limit=50&like=Station+$i"},
		{"page: videos", read, "GET " + api + "/vod?limit=50; GET " + api + "/jobs?limit=50; GET " + api + "/catalog/series?limit=50"},
		{"page: subscribers", read, "GET " + api + "/subscribers?limit=50&package=basic"},
		{"page: search subscribers", read, "GET " + api + "/subscribers?limit=50&q=user1$i"},
		{"page: packages", read, "GET " + api + "/packages?limit=50"},
		{"page: choose a package's titles", read, "GET " + api + "/package-choices?limit=50&q=1$i"},
		{"page: settings and changes", read, "GET " + api + "/settings; GET " + api + "/changes?limit=50"},

		{"app: log in", read, "POST /s/login username=user$i&password=secret-of-$i"},
		{"app: home", read, "GET " + app + "/service; GET " + app + "/profiles; GET " + app + "/profiles/main/memory; GET " + app + "/home"},
		{"app: channels and EPG", read, "GET " + app + "/channels?offset=$i; GET " + app + "/grid?offset=$i"},
		{"app: movies", read, "GET " + app + "/movies?offset=$i; GET " + app + "/title?id=vod/video-0000$i; GET " + app + "/similar?id=vod/video-0000$i"},
		{"app: search", read, "GET " + app + "/search?q=show+1$i"},
		{"IPTV app: log in", read, "GET " + xtream},
		{"IPTV app: Xtream lists", read, "GET " + xtream + "get_live_categories; GET " + xtream + "get_live_streams; GET " + xtream + "get_vod_streams"},
		{"IPTV app: M3U list", read, "GET /get.php" + login},
		{"IPTV app: XMLTV", read, "GET /xmltv.php" + login},
		{"IPTV app: a rename, until it shows", once, `PATCH ` + api + `/catalog/channels/channel-0 {"title": "Renamed"}; until Renamed /get.php` + login},
		{"IPTV app: a channel's EPG and address", read, "GET " + xtream + "get_short_epg&stream_id=7; GET /live/user0/secret-of-0/7.m3u8"},

		{"API: limit a channel to a country", change, `PUT ` + api + `/rights/channels/channel-1$i {"countries": ["DE"]}`},
		{"API: encrypt a channel", change, `PUT ` + api + `/encryption/channels/channel-1$i {"encryption": "cbcs"}`},
		{"idle, with countries and encryption", rest, ""},
		{"restart, until apps have the EPG", once, "restart; until Show " + app + "/grid?channel=channel-0"},
		{"an edge joins, until apps have the EPG", once, "join edge; until Show " + app + "/grid?channel=channel-0"},
	}
}

// featuresOn returns the measurement of all features on so many origins.
func featuresOn(origins int) func(context.Context, string, int) ([]figure, error) {
	return func(ctx context.Context, weir string, size int) (figures []figure, err error) {
		err = withFixtures(func(t testing.TB) {
			m := meter{service: startService(ctx, t, weir, origins, size)}
			for _, f := range features() {
				figures = append(figures, m.measure(f))
				fmt.Fprintf(os.Stderr, "  %s: %v\n", f.what, figures[len(figures)-1])
			}
		})
		return figures, err
	}
}

const repetitions = 5

// A meter measures the features of a service.
type meter struct {
	*service
	idle float64 // cores
}

func (m *meter) measure(f feature) figure {
	times := repetitions
	switch f.kind {
	case rest:
		m.settle()
		m.idle = min(m.load(5*time.Second), m.load(5*time.Second)) // one may have a garbage collection
		return figure{f.what, 100 * m.idle, "%"}
	case read:
		m.doAll(f, times)
	case once:
		times = 1
	}
	if f.kind != once {
		m.collectGarbage()
	}
	before, began := m.cpu(), time.Now()
	for i := range times {
		m.doAll(f, i)
	}
	if f.kind != read {
		m.settle()
	}
	took := (m.cpu() - before).Seconds() - m.idle*time.Since(began).Seconds()
	return figure{f.what, 1000 * max(0, took) / float64(times), "ms"}
}

func (m *meter) doAll(f feature, i int) {
	m.values["i"] = strconv.Itoa(i)
	for step := range strings.SplitSeq(f.steps, "; ") {
		m.do(step)
	}
}

// settle waits until the service has been about as idle as before for 2.5 s, in which edges fetch a new lineup. It
// waits only for 30 s, since a change may leave the service busier for good.
func (m *meter) settle() {
	quiet := 0
	for range 60 {
		quiet++
		if m.load(500*time.Millisecond) > 1.5*m.idle+0.02*float64(len(m.machines)) {
			quiet = 0
		}
		if quiet == 5 {
			return
		}
	}
}
