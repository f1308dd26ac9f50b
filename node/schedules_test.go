package node

import (
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/playlist"
)

// operated starts the site's origin with an admin token and further lines of config.
func (s *pairSite) operated(lines ...string) {
	s.t.Helper()
	s.running = startFilmOrigin(s.t, append(lines, filmStore(filepath.Join(s.dir, "store"), nil))...)
	var err error
	if s.Client, err = api.New(api.Options{URL: "http://" + s.Addrs().Admin, Token: adminToken}); err != nil {
		s.t.Fatal(err)
	}
}

func (s *pairSite) operatedInPair(lines ...string) {
	s.t.Helper()
	s.write("peer.key", pairKey)
	s.operated(append(lines, "peer: {listen: 127.0.0.1:0, origins: ["+strings.Join(s.origins, ", ")+"], key_file: "+filepath.Join(s.dir, "peer.key")+"}")...)
	s.target.Store(new(s.Addrs().Peers))
	s.t.Cleanup(func() { s.target.Store(nil) })
}

func loneSite(t *testing.T) *pairSite { return &pairSite{operator: operator{t: t}, dir: t.TempDir()} }

func (s *pairSite) schedule(channel, version string, entries ...string) api.ScheduledChannel {
	s.t.Helper()
	c, err := s.SetSchedule(s.t.Context(), channel, api.ScheduleRequest{Schedule: entries, Version: version, SegmentDuration: new(api.Seconds(2 * time.Second))})
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

func (s *pairSite) awaitAiring(channel, programme string) (c api.ScheduledChannel) {
	s.t.Helper()
	eventually(s.t, channel+" airs "+programme, func() bool {
		c, _ = s.Schedule(s.t.Context(), channel)
		return c.Status.Now != nil && c.Status.Now.Programme == programme
	})
	return c
}

func (s *pairSite) view(path string) (int, string) {
	s.t.Helper()
	return ask(s.t, "GET", "http://"+s.Addrs().Viewers+path)
}

// wantReason checks the reason of an error, and the fields that it names.
func wantReason(t *testing.T, err error, reason string, fields ...string) {
	t.Helper()
	e, _ := errors.AsType[*api.Error](err)
	var named []string
	for _, f := range api.FieldsOf(err) {
		named = append(named, f.Field)
	}
	if e == nil || e.Reason != reason || !slices.Equal(named, fields) {
		t.Errorf("the error is %v, about %q; want %s about %q", err, named, reason, fields)
	}
}

// An operator makes a channel of videos without touching the config file. It is in the lists, survives a restart, and
// is gone for viewers and apps when the operator removes it.
func TestAScheduleOfTheAPIAirsUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	s, ctx := loneSite(t), t.Context()
	s.storeClip("sintel", 3)
	s.operated("catalog: {time_zone: Europe/Berlin}", "channels: {defaults: {dvr: 1h}}")
	made := s.schedule("cinema", "0", "sintel", "20:15 missing")
	if made.Source != api.SourceAPI || made.TimeZone != "Europe/Berlin" || made.DVR.Duration() != time.Hour || !slices.Equal(made.Schedule, []string{"sintel", "20:15:00 missing"}) {
		t.Errorf("the channel is %+v", made)
	}
	s.awaitAiring("cinema", "sintel")
	s.halt()

	s.operated() // without the zone and the DVR
	if c := s.awaitAiring("cinema", "sintel"); c.Version != made.Version || c.TimeZone != made.TimeZone || c.DVR != made.DVR {
		t.Errorf("after a restart the channel is %+v", c)
	}
	listed := func() (n int) {
		for _, path := range []string{"/playlist.m3u", "/guide.xml", "/live/cinema/index.m3u8"} {
			if status, text := s.view(path); status == http.StatusOK && (strings.Contains(text, "cinema") || strings.Contains(text, "STREAM-INF")) {
				n++
			}
		}
		if _, err := s.Channel(ctx, "cinema"); err == nil {
			n++
		}
		return n
	}
	if all, err := s.Schedules(ctx); listed() != 4 || err != nil || all.Total != 1 || all.Schedules[0].Entries != 2 {
		t.Errorf("the channel is in %d of 4 places, and the schedules are %+v, %v", listed(), all, err)
	}
	if status := say(t, "DELETE", "http://"+s.Addrs().Admin+api.ChannelsPath+"/cinema", adminToken, "", nil); status != http.StatusOK || listed() != 0 {
		t.Errorf("the removal is %d, and the channel is in %d places", status, listed())
	}
	wantReason(t, s.RemoveSchedule(ctx, "cinema"), "no_such_schedule")
	pushClip(t, s.Addrs().Ingest, "", "cinema")
}

func TestTheAPIRefusesBadSchedules(t *testing.T) {
	t.Parallel()
	s, ctx := loneSite(t), t.Context()
	s.operated("channels: {filed: {schedule: [sintel]}, camera: {input: publish, on_air: false}}")
	pushClip(t, s.Addrs().Ingest, "", "news")
	first := s.schedule("cinema", "0", "sintel")
	second := s.schedule("cinema", first.Version, "spring")
	type request = api.ScheduleRequest
	one, seconds := []string{"sintel"}, func(n float64) *api.Seconds { return new(api.Seconds(n * float64(time.Second))) }
	for _, c := range []struct {
		channel string
		request request
		reason  string
		fields  []string
	}{
		{"cinema", request{Schedule: one, Version: first.Version}, "changed", nil},
		{"cinema", request{Schedule: one, Version: "0"}, "changed", []string{"channel"}},
		{"new", request{Schedule: one, Version: first.Version}, "changed", nil},
		{"news", request{Schedule: one}, "exists", []string{"channel"}},
		{"filed", request{Schedule: one}, "configured", []string{"channel"}},
		{"camera", request{Schedule: one}, "configured", []string{"channel"}},
		{"Big Name", request{Schedule: one}, "bad_name", []string{"channel"}},
		{"cinema", request{}, "bad_request", []string{"schedule"}},
		{"cinema", request{Schedule: []string{"8:00 a", "25:00 b", "08:00 c"}, TimeZone: new("Mars")}, "bad_request", []string{"time_zone", "schedule[1]", "schedule[2]"}},
		{"cinema", request{Schedule: one, SegmentDuration: seconds(1.5)}, "bad_request", []string{"segment_duration"}},
		{"cinema", request{Schedule: one, SegmentDuration: seconds(31)}, "bad_request", []string{"segment_duration"}},
		{"cinema", request{Schedule: one, DVR: seconds(1)}, "bad_request", []string{"dvr"}},
	} {
		_, err := s.SetSchedule(ctx, c.channel, c.request)
		wantReason(t, err, c.reason, c.fields...)
	}
	if status := say(t, "DELETE", "http://"+s.Addrs().Admin+api.SchedulesPath+"/cinema?version="+first.Version, adminToken, "", nil); status != http.StatusConflict {
		t.Errorf("the removal of an outdated version is %d", status)
	}
	wantReason(t, s.RemoveSchedule(ctx, "filed"), "configured")
	all, err := s.Schedules(ctx)
	if err != nil || all.Total != 2 || all.Schedules[0].Version != second.Version || all.Schedules[1].Source != api.SourceFile {
		t.Errorf("the schedules are %+v, %v", all, err)
	}

	// Neither an encoder nor a definition can take the name.
	if status := push(t, "http://"+s.Addrs().Ingest+"/ingest/cinema/0.ts", "", []byte("x")); status != http.StatusConflict {
		t.Errorf("an upload is %d", status)
	}
	_, err = s.Define(ctx, "cinema", map[string]any{"input": "publish"})
	wantReason(t, err, "scheduled", "channel")
	got, err := s.Import(ctx, api.ImportRequest{DryRun: true, Entries: []api.Entry{{Title: "Cinema", Input: "http://127.0.0.1:1/a.ts"}}})
	if err != nil || got.Entries[0].Channel == "cinema" {
		t.Errorf("an import is %+v, %v", got, err)
	}
}

func TestTheConfigFileWinsOverAScheduleOfTheAPI(t *testing.T) {
	t.Parallel()
	s := loneSite(t)
	s.operated()
	s.schedule("cinema", "", "sintel")
	s.halt()
	s.operated("channels: {cinema: {schedule: [spring]}}")
	warns := func() bool {
		_, ready := ask(t, "GET", "http://"+s.Addrs().Admin+"/-/ready")
		return strings.Contains(ready, "wins over its schedule from the API")
	}
	if c, err := s.Schedule(t.Context(), "cinema"); err != nil || c.Source != api.SourceFile || c.Schedule[0] != "spring" || !warns() {
		t.Errorf("the channel is %+v, %v; warning: %v", c, err, warns())
	}
	if err := s.RemoveSchedule(t.Context(), "cinema"); err != nil || warns() || !s.origin.Components().Schedules.Has("cinema") {
		t.Errorf("the removal of the hidden schedule: %v; warning: %v", err, warns())
	}
}

// A viewer whose edge changes origins gets the same playlists and segments, before and after an edit, although the
// config files differ and one origin starts later.
func TestAPairAirsAScheduleOfTheAPIAlike(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	a.storeClip("old", 2)
	a.storeClip("new", 3)
	a.operatedInPair("channels: {defaults: {dvr: 1h}}")
	first := a.schedule("tv", "0", "old")
	a.awaitAiring("tv", "old")
	b.operatedInPair("catalog: {time_zone: Asia/Tokyo}")
	eventually(t, "the new origin is ready", func() bool { code, _ := b.readiness(); return code == http.StatusOK })
	if status, text := b.view("/live/tv/index.m3u8"); status != http.StatusOK {
		t.Fatalf("the new origin is ready without the channel: %d %s", status, text)
	}
	b.schedule("tv", first.Version, "new")
	c := a.awaitAiring("tv", "new")
	_, err := a.SetSchedule(t.Context(), "tv", api.ScheduleRequest{Schedule: []string{"old"}, Version: first.Version})
	wantReason(t, err, "changed")

	_, top := a.view("/live/tv/index.m3u8")
	list := "/live/tv/" + uris(top)[0]
	var live *playlist.Media
	eventually(t, "both origins list the same, with the new programme", func() bool {
		_, here := a.view(list)
		_, there := b.view(list)
		live, err = playlist.ParseMedia([]byte(here))
		return here == there && err == nil && live.Segments[len(live.Segments)-1].ProgramDateTime.After(c.Status.Now.Start)
	})
	for _, segment := range live.Segments {
		path := strings.TrimSuffix(list, "index.m3u8") + segment.URI
		status, here := a.view(path)
		if _, there := b.view(path); status != http.StatusOK || here != there {
			t.Errorf("%s is %d, with %d and %d bytes", path, status, len(here), len(there))
		}
	}
	_, apps := b.view("/playlist.m3u")
	for _, name := range []string{"/steady.m3u8", "/ts.m3u8"} {
		_, top = b.view("/live/tv" + name)
		variant := "/live/tv/" + uris(top)[0]
		if status, _ := b.view(variant); status != http.StatusOK || !strings.HasSuffix(variant, name) || !strings.Contains(apps, "/live/tv/ts.m3u8") {
			t.Errorf("%s is %d, and apps receive\n%s", variant, status, apps)
		}
	}
	if err := a.RemoveSchedule(t.Context(), "tv"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the other origin drops the channel", func() bool { status, _ := b.view(list); return status == http.StatusNotFound })
}
