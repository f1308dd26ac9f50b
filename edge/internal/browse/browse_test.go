package browse

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/apps"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/protocol/neighbours"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// A rig is a Server in front of an origin's documents. A viewer may watch all but the titles whose names contain theirs.
type rig struct {
	testing.TB
	apps.Edge
	server  *Server
	files   atomic.Pointer[map[string]string] // by path; nil: the origin hangs
	watched map[string]float64
	checks  int // of a viewer's rights

	ageLimit *int // of all viewers

	neighbours *neighbours.Table
	historyOff bool
}

func newRig(t testing.TB, l *lineup.Piece, xmltv string) *rig {
	r := &rig{TB: t, watched: map[string]float64{}}
	r.publish(l, xmltv)
	r.start()
	return r
}

func (r *rig) start() {
	log := slog.New(slog.DiscardHandler)
	r.server = New(Options{Source: apps.New(apps.Options{Edge: r, Lineups: apps.NewFollower(r, "", log)}), Admit: r.Admit, Log: log,
		Service:    func() viewerapi.Service { return viewerapi.Service{History: !r.historyOff} },
		Neighbours: func(context.Context) *neighbours.Table { return r.neighbours },
		Watched:    func() (map[string]float64, error) { return r.watched, nil }})
}

func (r *rig) publish(l *lineup.Piece, xmltv string) {
	for i, e := range append(l.Channels, l.Videos...) {
		e.ID = i + 1
	}
	text, _ := json.Marshal(l)
	files := lineuptest.Documents(string(text))
	files[apps.GuidePath] = xmltv
	files[lineup.GuideDir+"news.json"] = `{"programmes": [{"description": "Rain.", "start": "1999-12-31T23:30:00Z", "end": "2000-01-01T00:30:00Z"}]}`
	r.files.Store(&files)
}

func (r *rig) Fetch(ctx context.Context, path string) (*web.Response, error) {
	files := r.files.Load()
	if files == nil {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	text := (*files)[path]
	if text == "" {
		return web.Text(404, "none"), nil
	}
	return web.NewResponse(200, web.String(text), "Weir-Catalog", "1", "ETag", lineup.Digest(text)), nil
}

func (r *rig) Admit(_ context.Context, req *web.Request) (*apps.Viewer, error) {
	return &apps.Viewer{Reach: req.Host, AgeLimit: r.ageLimit, Opens: func(path string) bool {
		r.checks++
		return !strings.Contains(path, req.Host)
	}}, nil
}

// get returns a response's body, or the reason of an error.
func (r *rig) get(viewer, target string, fields ...string) string {
	r.Helper()
	path, query, _ := strings.Cut(target, "?")
	resp, err := r.server.Respond(r.Context(), &web.Request{Host: viewer, Query: query, Header: web.NewHeader(fields...)}, viewerapi.Root+path)
	if err != nil {
		return web.ReasonOf(err)
	}
	text, err := web.ReadAll(r.Context(), resp.Body, 1<<30)
	if err != nil {
		r.Fatal(err)
	}
	return string(text)
}

// want checks the values at a dotted path of the response for a viewer without the paid titles.
func (r *rig) want(target, path, want string) {
	r.Helper()
	got := r.get("paid", target)
	var body any
	if json.Unmarshal([]byte(got), &body) == nil {
		got = strings.Join(valuesAt(body, path), "|")
	}
	if got != want {
		r.Errorf("%s of %s: %s, want %s", path, target, got, want)
	}
}

func valuesAt(v any, path string) (all []string) {
	switch v := v.(type) {
	case []any:
		for _, one := range v {
			all = append(all, valuesAt(one, path)...)
		}
		return all
	case map[string]any:
		name, rest, _ := strings.Cut(path, ".")
		return valuesAt(v[name], rest)
	case nil:
		return []string{"-"}
	}
	return []string{fmt.Sprint(v)}
}

// programme returns a line of XMLTV. Its times are minutes from now.
func programme(channel, title string, start, end time.Duration) string {
	at := func(minutes time.Duration) string {
		return time.Now().Add(minutes * time.Minute).Format("20060102150405 -0700")
	}
	return fmt.Sprintf("<programme start=%q stop=%q channel=%q><title lang=\"en\">%s</title><title>Other</title></programme>\n", at(start), at(end), channel, title)
}

func sample() (*lineup.Piece, string) {
	list := strings.Fields
	l := &lineup.Piece{
		Groups: []*lineup.Set{{Name: "News"}, {Name: "paid-group"}, {Name: "Drama"}},
		Series: []*lineup.Set{{Name: "Dragons", Slug: "dragons", Image: "/vod/paid-1/series.jpg"}, {Name: "paid show", Slug: "paid-show"}},
		Channels: []*lineup.Entry{
			{Dir: "/live/news/", Number: 1, GuideID: "a&b", CatchUp: 2 * hour, Groups: list("News")},
			{Dir: "/live/paid-tv/", Number: 7, GuideID: "p", Groups: list("News paid-group")},
			{Dir: "/live/tele/", Title: "Télé-Cinq", GuideID: "t"},
			{Dir: "/live/night/", Adult: true},
		},
		Videos: []*lineup.Entry{
			{Dir: "/vod/alps/", Title: "Up the Alps", Added: 1, Credits: lineup.Credits{Genres: list("Drama"), Cast: list("Ines")}, Description: strings.Repeat("é", 300)},
			{Dir: "/vod/bay/", Added: 2, Rating: 9, Credits: lineup.Credits{Genres: list("drama")}},
			{Dir: "/vod/cave/", Title: "Alps", Added: 3, Credits: lineup.Credits{Genres: list("Comedy"), Cast: list("Ines")}},
			{Dir: "/vod/paid-movie/", Added: 4, Credits: lineup.Credits{Genres: list("Drama paid-genre")}},
			{Dir: "/vod/paid-1/", Series: "Dragons", Season: 1, Episode: 1, Groups: list("Drama")},
			{Dir: "/vod/egg/", Series: "Dragons", Season: 1, Episode: 2},
			{Dir: "/vod/paid-3/", Series: "Dragons", Season: 1, Episode: 3},
			{Dir: "/vod/fire/", Series: "Dragons", Season: 2, Episode: 1, Added: 5},
			{Dir: "/vod/paid-pilot/", Series: "paid show"},
		},
	}
	const news = "a&amp;b"
	return l, programme(news, "Old Weather", -150, -90) + programme(news, "Late Weather", -90, -30) + programme(news, "Short", -30, 10) +
		programme(news, "Wind &amp; Weather", -30, 30) + programme(news, "Next Weather", 40, 60) + "<programme start=\"x\">\n" +
		programme("p", "paid Weather", -10, 10) + programme("t", "Quiz", -10, 10)
}

// withSample runs a test at 946684800, where the fake clock starts.
func withSample(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		l, xmltv := sample()
		r := newRig(t, l, xmltv)
		r.watched = map[string]float64{"tele": 2, "news": 1, "night": 9, "/vod/cave": 3, "/vod/egg": 2, "/vod/fire": 2, "/vod/paid-movie": 5}
		test(r)
	})
}

func TestNoResponseNamesWhatTheViewerMayNotWatch(t *testing.T) {
	withSample(t, func(r *rig) {
		for _, target := range strings.Fields(`home titles?ids=vod/paid-movie,series/paid-show genres channels channels?number=7 grid
			grid?channel=paid-tv programme?channel=paid-tv movies series episodes?series=dragons episodes?series=paid-show
			title?id=live/paid-tv title?id=live/news title?id=vod/egg title?id=series/dragons similar?id=vod/bay search?q=paid search?q=weather`) {
			if text := r.get("everything", target); !strings.Contains(text, "paid") {
				t.Errorf("%s has no paid title for a viewer with all: %s", target, text)
			}
			if text := r.get("paid", target); strings.Contains(text, "paid") {
				t.Errorf("%s has a paid title: %s", target, text)
			}
			if text := r.get("/", target); strings.Contains(text, "null") {
				t.Errorf("%s has null for an empty list: %s", target, text)
			}
		}
	})
}

func TestHomeFollowsTheAudience(t *testing.T) {
	withSample(t, func(r *rig) {
		r.want("home", "on_now.now.title", "Quiz|Wind & Weather")
		r.want("home", "new.name", "dragons|cave|bay|alps")
		r.want("home", "popular.name", "dragons|cave")
		r.want("home", "counts.series", "1")
		r.watched = map[string]float64{"/vod/alps": 1}
		time.Sleep(time.Minute)
		r.want("home", "popular.name", "alps")
	})
}

func TestListsAreFilteredSortedAndPaged(t *testing.T) {
	withSample(t, func(r *rig) {
		r.want("channels", "titles.number", "1|8|9")
		r.want("channels?number=8", "titles.name", "tele")
		r.want("channels?group=NEWS", "titles.name", "news")
		r.want("channels?group=none", "total", "0")
		r.want("channels?around=night&limit=2", "offset", "2")
		r.want("movies?offset=1&limit=1", "titles.name", "bay")
		r.want("movies?offset=4294967295", "titles.name", "")
		r.want("movies?genre=Drama&sort=rating", "titles.name", "bay|alps")
		r.want("series?genre=Drama", "titles.episodes", "2")
		r.want("genres", "movies.count", "2|1")
		r.want("episodes?series=dragons&season=2", "titles.name", "fire")
		r.want("titles?ids=vod/egg,vod/gone,,live/news,vod/egg", "titles.name", "egg|news")
		r.want("titles?ids=vod/alps", "titles.description", strings.Repeat("é", 200)+"…")
	})
}

func TestDetailsLeadToTheNextAndToSimilarTitles(t *testing.T) {
	withSample(t, func(r *rig) {
		r.want("title?id=vod/egg", "following.name", "fire")
		r.want("title?id=vod/fire", "following.name", "-")
		r.want("titles?ids=vod/fire,vod/egg,live/news,vod/gone&following=1", "titles.name", "fire")
		r.want("title?id=live/news", "preceding.name", "night")
		r.want("title?id=series/dragons", "seasons.number", "1|2")
		r.want("title?id=vod/alps", "description", strings.Repeat("é", 300))
		r.want("similar?id=vod/alps", "titles.name", "cave|dragons|bay") // an actor, a genre with viewers, a genre
		r.want("similar?id=vod/egg", "titles.name", "bay|alps")
	})
}

func TestProgrammesPlayAsFarBackAsCatchUpReaches(t *testing.T) {
	withSample(t, func(r *rig) {
		r.want("grid?channel=news&from=946670000&to=946690000", "rows.programmes.url",
			"-|/live/news/@946679400-946683000/index.m3u8|/live/news/@946683000/index.m3u8|-")
		r.want("grid?to=946687200", "rows.programmes.title", "Wind & Weather|Quiz")
		r.want("programme?channel=tele", "programme.url", "-")
		r.want("programme?channel=news", "programme.description", "Rain.")
		r.want("title?id=live/news", "now.description", "Rain.")
		time.Sleep(30 * time.Minute)
		r.want("programme?channel=news", "", "no_such_programme")
		r.want("title?id=live/news", "next.title", "Next Weather")
	})
}

func TestProgrammesFromBeforeTheRecordingDoNotPlay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, xmltv := sample()
		for since, want := range map[int64]string{
			946682000: "-|/live/news/@946679400-946683000/index.m3u8|/live/news/@946683000/index.m3u8|-",
			946683000: "-|-|/live/news/@946683000/index.m3u8|-",
			946683004: "-|-|/live/news/@946683006/index.m3u8|-", // the encoder was late
			946684000: "-|-|-|-",
		} {
			l.Channels[0].Recorded = since
			newRig(t, l, xmltv).want("grid?channel=news&from=946670000&to=946690000", "rows.programmes.url", want)
		}
	})
}

func TestViewersDoNotWaitForTheIndexOfANewLineup(t *testing.T) {
	withSample(t, func(r *rig) {
		r.want("titles?ids=vod/alps", "total", "1")
		slow := make(chan struct{})
		r.server.indexer.build = func(l *lineup.Lineup, earlier *index) *index {
			<-slow
			return newIndex(l, earlier)
		}
		l, xmltv := sample()
		l.Videos = l.Videos[1:]
		r.publish(l, xmltv)
		time.Sleep(time.Minute)
		r.want("titles?ids=vod/alps", "total", "1")
		close(slow)
		time.Sleep(time.Millisecond)
		r.want("titles?ids=vod/alps", "total", "0")
	})
}

func TestASearchFindsTitlesPeopleAndProgrammes(t *testing.T) {
	withSample(t, func(r *rig) {
		r.want("search?q=CINQ+tele", "channels.name", "tele")
		r.want("search?q=telecinq", "channels.name", "tele")
		r.want("search?q=up-the-alps", "movies.name", "alps")
		r.want("search?q=alps", "movies.name", "cave|alps")
		r.want("search?q=In%C3%A9s+drama", "movies.name", "alps")
		r.want("search?q=dragons", "episodes.name", "")
		r.want("search?q=dragons+s02", "episodes.name", "fire")
		r.want("search?q=weather", "programmes.programme.title", "Wind & Weather|Next Weather|Late Weather")
		r.want("search?q=weather&limit=1", "programmes.programme.title", "Wind & Weather")
	})
}

func TestMalformedQueriesAreRefused(t *testing.T) {
	withSample(t, func(r *rig) {
		for _, target := range []string{"title", "search?q=+", "search?q=%zz", "movies?offset=-1", "movies?sort=size", "grid?from=946684800000",
			"grid?from=9&to=9", "grid?from=0&to=90001", "search?q=" + strings.Repeat("a", 201), "titles?ids=" + strings.Repeat(",", 200)} {
			r.want(target, "", "bad_request")
		}
	})
}

// What is on moves on by the clock, and viewers see the changes that were made meanwhile once the origin is back.
func TestBrowsingGoesOnWhileTheOriginHangs(t *testing.T) {
	withSample(t, func(r *rig) {
		r.want("titles?ids=vod/alps", "total", "1")
		r.files.Store(nil)
		time.Sleep(45 * time.Minute)
		r.want("title?id=live/news", "now.title", "Next Weather")
		began := time.Now()
		r.want("search?q=next", "programmes.channel.name", "news")
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the second viewer waits for %s", waited)
		}
		l, _ := sample()
		l.Videos = l.Videos[1:]
		r.publish(l, programme("t", "Back", 0, 60))
		time.Sleep(2 * loadTimeout)
		r.want("titles?ids=vod/alps,live/tele", "titles.now.title", "Back")
	})
}

func TestAnOriginMayLackTheEPGOrTheLineup(t *testing.T) {
	l, _ := sample()
	r := newRig(t, l, "")
	r.want("grid", "rows.channel.name", "news|tele|night")
	r.files.Store(&map[string]string{})
	r.start()
	r.want("home", "", "no_catalog")
}

func TestViewersWithTheSameRightsShareTheWork(t *testing.T) {
	withSample(t, func(r *rig) {
		r.get("paid", "home?token=a")
		before := r.checks
		r.get("paid", "home?token=b")
		r.get("paid", "movies")
		if n := r.server.responses.Usage().Values; n != 2 || r.checks != before {
			t.Errorf("%d responses were made, with %d more checks of rights", n, r.checks-before)
		}
	})
}
