package browse

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/neighbours"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// finished returns a history of videos, the latest first. SERIES:NAME is an episode.
func finished(names string) (items []viewerapi.MemoryItem) {
	for text := range strings.FieldsSeq(names) {
		item := viewerapi.MemoryItem{Kind: viewerapi.Video, Name: text, Finished: true}
		if series, name, ok := strings.Cut(text, ":"); ok {
			item.Series, item.Name = series, name
		}
		items = append(items, item)
	}
	return items
}

// teach has five households watch each of some histories.
func (r *rig) teach(histories ...string) {
	var l neighbours.Learner
	for _, names := range histories {
		for range neighbours.MinHouseholds {
			l.Add(finished(names))
		}
	}
	r.learn(&l)
}

func (r *rig) learn(l *neighbours.Learner) {
	table, err := l.Table(func() error { return nil })
	if err != nil {
		r.Fatal(err)
	}
	r.neighbours = table
}

func (r *rig) personal(viewer string, query string) (home viewerapi.PersonalHome) {
	r.Helper()
	resp, err := r.server.RespondToForm(r.Context(), &web.Request{Host: viewer}, viewerapi.Root+"personal-home", strings.NewReader(query))
	if err != nil {
		r.Fatal(err)
	}
	if err := json.NewDecoder(web.NewReader(r.Context(), resp.Body, 0)).Decode(&home); err != nil {
		r.Fatal(err)
	}
	return home
}

func namesOf(titles []viewerapi.Title) string {
	var names []string
	for _, t := range titles {
		names = append(names, t.Name)
	}
	return strings.Join(names, " ")
}

// wantRows checks "For you" and the rows for single titles, for a viewer without the paid titles.
func (r *rig) wantRows(history, want string, without ...string) {
	r.Helper()
	home := r.personal("paid", "watched=vod/"+strings.ReplaceAll(history, " ", ",vod/")+"&without="+strings.Join(without, ","))
	got := namesOf(home.ForYou)
	for _, row := range home.Because {
		got += fmt.Sprintf("; %s: %s", row.Watched.Name, namesOf(row.Titles))
	}
	if got != want {
		r.Errorf("after %s, the rows are %q, want %q", history, got, want)
	}
}

func TestHomeFollowsWhatIsWatchedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, xmltv := sample()
		l.Videos = append(l.Videos, &lineup.Entry{Dir: "/vod/zoo/"}, &lineup.Entry{Dir: "/vod/yard/"},
			&lineup.Entry{Dir: "/vod/night/", Adult: true, Credits: lineup.Credits{Genres: []string{"Drama"}}})
		r := newRig(t, l, xmltv)
		const byDetails = "cave dragons bay; alps: cave dragons bay"
		r.wantRows("", "")
		r.wantRows("alps", byDetails)

		r.teach("zoo alps", "paid-movie alps", "night alps", "gone alps", "yard night", "yard dragons:egg", "yard paid-movie")
		r.wantRows("alps", "zoo cave dragons bay; alps: zoo cave dragons bay")
		r.wantRows("alps", byDetails, "vod/zoo")
		r.wantRows("alps", "zoo bay; alps: zoo bay", "vod/cave", "series/dragons")
		r.wantRows("fire egg alps", "yard zoo bay cave; dragons: yard bay; alps: zoo cave bay")
		r.wantRows("night paid-movie gone", "")
		r.wantRows("paid-1", "") // an episode of dragons
		r.wantRows("alps", "zoo cave dragons bay; alps: zoo cave dragons bay", "vod/paid-1")

		l.Videos = append(l.Videos[:len(l.Videos)-3], l.Videos[len(l.Videos)-2:]...)
		r.publish(l, xmltv)
		time.Sleep(time.Minute)
		r.get("paid", "home") // the edge reads the lineup in the background
		synctest.Wait()
		r.wantRows("alps", byDetails)

		r.historyOff = true
		r.wantRows("alps", "")
	})
}

func TestNoCacheKeepsAURLWithAHistory(t *testing.T) {
	withSample(t, func(r *rig) {
		resp, err := r.server.Respond(r.Context(), &web.Request{Host: "paid", Query: "watched=vod/alps"}, viewerapi.Root+"personal-home")
		if err != nil {
			r.Fatal(err)
		}
		if got := resp.Get("Cache-Control"); got != "private, no-store" {
			r.Errorf("Cache-Control is %q", got)
		}
	})
}

func TestAFormHasTheParametersOfItsGet(t *testing.T) {
	withSample(t, func(r *rig) {
		for _, section := range viewerapi.Sections() {
			for _, row := range section.Operations {
				form, isForm := row.Body.(viewerapi.Form)
				if !isForm || !r.server.TakesForm(row.Path()) {
					continue
				}
				fields, declared := reflect.TypeOf(form.Fields), r.server.operations[row.Path()].Query
				for i, p := range declared {
					if name, _, isOptional := strings.Cut(fields.Field(i).Tag.Get("json"), ","); name != p.Name || isOptional == p.Required || fields.NumField() != len(declared) {
						r.Errorf("%s has the field %s for the parameter %s", row.ID, name, p.Name)
					}
				}
				_, err := r.server.RespondToForm(r.Context(), &web.Request{Host: "paid"}, row.Path(), strings.NewReader(strings.Repeat("x", maxForm+1)))
				if err == nil || !strings.Contains(err.Error(), "KiB") {
					r.Errorf("%s takes a form of any size: %v", row.ID, err)
				}
			}
		}
	})
}

// Viewers share the JSON of a series only if they see the same of it.
func TestACardHasTheEpisodesOfItsViewer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, xmltv := sample()
		r := newRig(t, l, xmltv)
		r.teach("dragons:egg cave")
		var got string
		for _, viewer := range []string{"nothing", "paid", "nothing"} {
			series := r.personal(viewer, "watched=vod/cave").ForYou[0]
			got += fmt.Sprintf("%d %s;", series.Episodes, series.Image)
		}
		if got != "4 /vod/paid-1/series.jpg;2 ;4 /vod/paid-1/series.jpg;" {
			t.Error(got)
		}
	})
}

func TestANewTitleGetsAPlaceAmongTheNeighbours(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		western := lineup.Credits{Genres: []string{"Western"}}
		l := &lineup.Piece{Channels: []*lineup.Entry{}, Videos: []*lineup.Entry{{Dir: "/vod/seen/", Credits: western},
			{Dir: "/vod/new/", Added: time.Now().Unix(), Credits: western}, {Dir: "/vod/other/", Added: time.Now().Unix()}}}
		var histories []string
		for i := range 30 {
			l.Videos = append(l.Videos, &lineup.Entry{Dir: fmt.Sprintf("/vod/old%d/", i)})
			histories = append(histories, fmt.Sprintf("old%d seen", i))
		}
		r := newRig(t, l, "")
		r.teach(histories...)
		row := r.personal("paid", "watched=vod/seen").ForYou
		if len(row) != viewerapi.RowLength || row[newcomerPlace].Name != "new" {
			t.Errorf("the row is %s", namesOf(row))
		}
	})
}

func TestTheUsualChannelsHaveHadTheMostTimeLately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, xmltv := sample()
		l.Channels = append(l.Channels, &lineup.Entry{Dir: "/live/zapped/"}, &lineup.Entry{Dir: "/live/former/"})
		r := newRig(t, l, xmltv)
		on := func(name string, hours float64, daysAgo int) string {
			return fmt.Sprintf("%s:%v:%d", name, hours*hour, time.Now().AddDate(0, 0, -daysAgo).UnixMilli())
		}
		history := []string{on("zapped", 0, 0), on("news", 2, 0), on("tele", 5, 1), on("tele", 5, 1), on("former", 10, 56),
			on("paid-tv", 9, 0), on("night", 9, 0), on("gone", 9, 0)}
		if got := namesOf(r.personal("paid", "channels="+strings.Join(history, ",")).Channels); got != "tele news former" {
			t.Errorf("the usual channels are %q", got)
		}
		r.want("personal-home?channels=news:1:1", "channels.now.title", "Wind & Weather")
		time.Sleep(time.Hour)
		if got := r.personal("paid", "channels=news:1:1").Channels[0].Now; got != nil && got.End <= time.Now().Unix() {
			t.Error("a channel keeps a programme that is over")
		}
		for _, text := range []string{"news", "news:1", "news:NaN:1", "news:Inf:1", "news:-1:1", "news:1:-1"} {
			r.want("personal-home?channels="+text, "", "bad_request")
		}
	})
}
