package edge

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/audience"
	"weir/edge/internal/request"
	"weir/edge/profiles"
	"weir/edge/subscribers"
	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// Anybody can add the parameter, and these refusals are evidence of a shared account.
func TestAProbeHidesNoRefusalForTooManyStreams(t *testing.T) {
	req := &web.Request{Path: "/live/news/@1600000000/index.m3u8", Query: "weir_probe=1"}
	if !isExcused(req, subscribers.ErrAge) || isExcused(req, subscribers.ErrStreams) {
		t.Error("a probe must excuse an age limit, and not too many streams")
	}
}

// When a customer calls, the operator sees what they played and why they were refused, whichever app they use.
func TestPlaybacksAndRefusalsReachTheOriginUnderTheirSubscriber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(t)
		links := r.put(subscriber.Subscriber{Name: "Ann", Created: 7}, subscriber.Subscriber{Name: "bob", Suspended: true})
		stored := map[subscriber.ID]profile.Activity{}
		store := profile.Handler(func(_ context.Context, c *profile.Call) (profile.Reply, error) {
			for _, n := range c.Notes {
				a, err := profile.Unpack(n.Activity)
				if err != nil {
					t.Error(err)
				}
				stored[n.Owner] = stored[n.Owner].Merge(a)
			}
			return profile.Reply{Receipt: profile.Kept}, nil
		})
		viewers := audience.New(audience.Options{Country: func(netip.Addr) string { return "BR" }})
		service := profiles.New(profiles.Options{Subscribers: r.Copy, Origins: func() []Origin { return []Origin{{Name: "o1", Handler: store}} },
			Settings: func() profiles.Settings { return profiles.Settings{} }, Edge: "edge1", Playbacks: viewers.TakePlaybacks})
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if text, ok := lineuptest.Documents(`{"channels": [{"dir": "/live/film/", "id": 9}], "videos": []}`)[req.Path]; ok {
				return web.NewResponse(http.StatusOK, web.String(text), request.CatalogField, "1"), nil
			}
			if strings.Contains(req.Path, "/news/@16") || strings.HasSuffix(req.Path, "/gone.m4s") {
				return web.Text(http.StatusNotFound, "no_such_channel"), nil
			}
			return media(ctx, req)
		}}
		e := newEdge(t, Options{Subscribers: r.Copy, Profiles: service, Audience: viewers, Xtream: func() *time.Location { return time.UTC }}, origin)
		ctx, stop := context.WithCancel(t.Context())
		stopped := make(chan error)
		go func() { stopped <- service.Run(ctx) }()

		ann := r.Holder(strings.TrimPrefix(links[0], subscriber.LinkPrefix), time.Now())
		for _, target := range []string{
			links[0] + "/live/news/hd/1.m4s",
			links[0] + "/live/news/hd/gone.m4s",
			links[0] + "/live/news/@1600000000/index.m3u8",
			links[0] + "/live/news/@1600000000-1600000060/index.m3u8?weir_probe=1",
			links[0] + "/vod/sintel/index.m3u8",
			r.LinkOf(ann, &subscriber.Child{AgeLimit: 6}) + "/live/news/@1700000000/index.m3u8",
			links[1] + "/live/news/index.m3u8",
			"/live/ann/pw/9.ts",
			"/player_api.php?username=bob&password=pw",
			"/player_api.php?username=ANN&password=guess",
			"/player_api.php?username=ann&password=a+guess",
			"/player_api.php?username=nobody&password=guess",
		} {
			path, query, _ := strings.Cut(target, "?")
			resp, err := e.Serve(ctx, &web.Request{Method: http.MethodGet, Host: "tv.example.com", Path: path, Query: query,
				Remote: netip.MustParseAddrPort("192.0.2.1:1"), Header: web.NewHeader("User-Agent", "tv")})
			if err != nil {
				t.Fatal(target, err)
			}
			resp.Close()
		}
		synctest.Wait()
		stop()
		if err := <-stopped; err != nil {
			t.Fatal(err)
		}
		var got []string
		for owner, a := range stored {
			for _, e := range a {
				if (e.Kind == profile.Played) != (e.Place == profile.PlaceOf(r.Keys(), owner, netip.MustParseAddr("192.0.2.1"), "BR")) {
					t.Errorf("the place of %+v", e)
				}
				got = append(got, fmt.Sprintln(owner, e.Title, e.CatchUp, e.Reason, e.Count, e.Device, e.Edge))
			}
		}
		slices.Sort(got)
		const want = `0 bob  false subscriber_suspended 1 tv edge1
0 bob /live/news false subscriber_suspended 1 tv edge1
7 ann  false wrong_password 2 tv edge1
7 ann /live/film false subscriber_package 1 tv edge1
7 ann /live/news false  0 tv edge1
7 ann /live/news true age_limit 1 tv edge1
7 ann /live/news true not_on_air 1 tv edge1
7 ann /vod/sintel false subscriber_package 1 tv edge1
`
		if all := strings.Join(got, ""); all != want {
			t.Error(all)
		}
	})
}
