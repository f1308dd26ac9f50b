package sources

import (
	"compress/gzip"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/titles/iptv"
)

func TestTheOperatorsInputsAndOptionsStay(t *testing.T) {
	r := newRig(t)
	r.file("A h/a?t=1|User-Agent=List&Referer=old&Origin=o", "B h/b?t=1")
	r.define("a", `{"input": ["http://own/a", {"url": "http://h/a?t=1|Referer=old", "user_agent": "Own"}, "slate"]}`)
	r.define("b", `{"input": "http://own/b"}`)
	r.is(r.file("A h/a?t=2|User-Agent=Next&Referer=new&Origin=o", "B h/b?t=2"), "updated a, unchanged b")
	r.is(r.inputs("a"), "[http://own/a http://h/a?t=2|Referer=new&User-Agent=Own slate]")
	r.is(r.inputs("b"), "[http://own/b]")
	r.is(results(r.Restore(t.Context(), "list", []string{"b"})), "updated b")
	r.is(r.inputs("b"), "[http://h/b?t=2 http://own/b]")
}

func TestAnEditDuringARefreshStays(t *testing.T) {
	r := newRig(t)
	r.file("A h/a?t=1")
	r.db.before = func() { r.ok(r.lineup.Added.Define("a", []byte(`{"input": ["http://h/a?t=1", "slate"]}`))) }
	r.file("Renamed h/a?t=2")
	r.is(r.inputs("a"), "[http://h/a?t=2 slate]")
}

func TestADeletedChannelReturnsOnlyOnRequest(t *testing.T) {
	r := newRig(t)
	r.file("A h/u/p/1", "B h/u/p/2", "C h/u/p/3")
	r.is(r.file("A h/u/p/1", "B h/u/p/2"), "unchanged a, unchanged b, gone c")
	r.ok(r.transcoder.Forget("b"))
	r.ok(r.transcoder.Forget("c"))
	_, err := r.noteDeletions(t.Context(), 0)
	r.ok(err)
	r.define("c", `{"input": "http://own/c"}`)
	r.is(r.listing("c").Hidden, "false")
	r.is(r.file("A h/u/q/1", "B2 h/u/q/2", "C h/u/q/3"), "updated a, skipped b, skipped c")
	r.is(results(r.Restore(t.Context(), "list", nil)), "added b, skipped c")
	r.is([]any{r.inputs("b"), r.listing("b").Title, r.listing("b").StreamID, r.inputs("c")}, "[[http://h/u/q/2] B2 2 [http://own/c]]")
}

// Earlier releases stored a list's details as the operator's edits.
func TestChannelsOfAnEarlierImportKeepTheirValues(t *testing.T) {
	r := newRig(t)
	r.define("a", `{"input": "http://h/a?t=1|User-Agent=Own", "title": "Mine", "tags": ["News"]}`)
	r.define("b", `{"input": "http://own/feed", "title": "B", "tags": ["Basic"]}`)
	r.is(r.file("A h/a?t=2 group-title=News", "B h/b group-title=News"), "updated a, updated b")
	r.file("A2 h/a?t=3 group-title=World", "B2 h/b group-title=World")
	r.is([]any{r.inputs("a"), r.listing("a").Title, r.listing("a").Tags}, "[[http://h/a?t=3|User-Agent=Own] Mine [World]]")
	r.is([]any{r.inputs("b"), r.listing("b").Title, r.listing("b").Tags}, "[[http://own/feed] B2 [Basic]]")
}

// Nobody remembers who has changed a URL. If all have changed, it was the partner.
func TestAnEarlierEditOfAnInputIsNotLost(t *testing.T) {
	f := func(want string, entries ...string) {
		t.Helper()
		r := newRig(t)
		r.define("a", `{"input": "http://h/a-hd", "title": "A"}`)
		r.define("b", `{"input": "http://h/b", "title": "B"}`)
		r.file(entries...)
		r.is(r.inputs("a"), want)
	}
	f("[http://h/a-hd http://h/a]", "A h/a", "B h/b")
	f("[http://h/a-hd?token=2]", "A h/a-hd?token=2", "B h/b")
	f("[http://h/new/a]", "A h/new/a", "B h/new/b")
}

func TestAnUnnamedListFindsItsSource(t *testing.T) {
	r := newRig(t)
	f := func(file, want string, entries ...string) {
		t.Helper()
		r.is(r.send(api.ImportRequest{From: file}, entries...), want)
	}
	f("may.m3u", "added a, added b, added c, added d", "A h/a", "B h/b", "C h/c", "D h/d")
	f("june.m3u", "updated a, updated b, updated c, gone d", "A moved/a", "B moved/b", "C moved/c")
	f("excerpt.m3u", "updated b", "B moved/b?t=2")
	f("other.m3u", "added a_2", "A other/1")
	f("sport.m3u", "skipped, added e, added f", "A moved/a", "E moved/e", "F moved/f")
	r.is(r.store.current.Load().names(), "[may other sport]")
	r.is([]int{r.listing("b").Order, r.listing("a_2").Order}, "[2 1000001]")
}

func TestAScriptsEntriesChangeOnlyWhatTheySay(t *testing.T) {
	r := newRig(t)
	r.file("A h/a group-title=News tvg-chno=7", "B h/b")
	r.is(results(r.Import(t.Context(), &api.ImportRequest{Entries: []api.Entry{{Title: "A", Input: "http://h/new"}}})), "updated a")
	r.is([]any{r.listing("a").Tags, r.listing("a").Number}, "[[News] 7]")
}

func TestASimilarEntryTakesNoChannel(t *testing.T) {
	r := newRig(t)
	for _, name := range []string{"sd", "hd"} {
		entry := api.Entry{Title: name, Input: "http://h/news/" + name + "/1.ts", GuideID: "news"}
		r.is(results(r.Import(t.Context(), &api.ImportRequest{Entries: []api.Entry{entry}})), "added "+name)
	}
	r.file("A g/a", "B g/play?name=b")
	r.is(r.file("A g/a", "C g/play?name=c"), "unchanged a, added c, gone b")
}

func TestImportsOfGroupsAddUp(t *testing.T) {
	r := newRig(t)
	list := []string{"A h/a group-title=News", "B h/b group-title=Sport", "C h/c group-title=Shop"}
	r.is(r.send(api.ImportRequest{Groups: []string{"Sport"}}, list...), "added b")
	r.is(r.send(api.ImportRequest{Groups: []string{"News"}}, list...), "added a")
	list[1] = "B h/b group-title=Shop"
	r.is(r.send(api.ImportRequest{Source: "list"}, append(list, "D h/d group-title=News")...), "unchanged a, updated b, added d")
}

func TestARenamedGroupStaysInItsPackage(t *testing.T) {
	r := newRig(t)
	r.send(api.ImportRequest{From: "list.m3u", FollowGroups: new(true)}, "A h/a group-title=Sold;Other", "B h/b group-title=Sold")
	r.file("A h/a group-title=Sold;Other", "B h/b group-title=Premium")
	r.file("A h/a group-title=Renamed", "B h/b group-title=Premium")
	r.is(r.file("A h/a group-title=Renamed", "B h/b group-title=Premium"), "unchanged a, unchanged b")
	r.is([]any{r.listing("a").Tags, r.listing("b").Tags}, "[[Renamed Sold] [Premium]]")
}

func TestABackupGivesChannelsAFurtherInput(t *testing.T) {
	r := newRig(t)
	r.file("News h/1 tvg-id=n", "Sport h/2", "Kids h/3")
	r.define("news", `{"input": ["http://h/1", "slate"]}`)
	spare := api.ImportRequest{Source: "spare", BackupOf: "list"}
	r.is(r.send(spare, "Info b/1 tvg-id=N", "SPORT-HD b/2", "Kids b/3", "Sport+1 b/4"), "updated news, updated sport, updated kids, skipped")
	r.define("kids", `{"input": "http://h/3"}`)
	r.is(r.send(spare, "Info b/1?t=2 tvg-id=N", "Kids b/3?t=2"), "updated news, unchanged kids, gone sport")
	r.file("News h/1?t=3 tvg-id=n", "Sport h/2", "Kids h/3")
	r.is([]any{r.inputs("news"), r.inputs("sport"), r.inputs("kids")}, "[[http://h/1?t=3 http://b/1?t=2 slate] [http://h/2] [http://h/3]]")
	r.is([]any{r.listing("news").Title, r.listing("sport").Hidden}, "[News false]")
	_, err := r.Remove(t.Context(), "list")
	r.is(err, "source spare is a backup of list: remove it first")
	_, err = r.Remove(t.Context(), "spare")
	r.ok(err)
	r.is(r.inputs("news"), "[http://h/1?t=3 slate]")
}

func TestABadListChangesNoChannelAndWarnsOnce(t *testing.T) {
	good := m3u(numbered(20)...)
	for bad, want := range map[string]string{"<!DOCTYPE html>\nhttp://h/hunter2": "a web page", "": "no M3U list", "#EXTM3U": "no M3U list",
		m3u(numbered(2)...): "from 20 channels to 2", m3u("Expired h/expired.mp4"): "from 20 channels to 0"} {
		r := newRig(t)
		p := r.addPartner(t, good)
		p.list.Store(bad)
		r.db.writes = 0
		said := r.refresh() + r.refresh()
		r.is(testutil.ToFloat64(r.refreshes.WithLabelValues("failed")), "2")
		r.restart()
		r.refresh()
		warnings, log := fmt.Sprint(r.Warnings()), r.log.String()
		if r.db.writes != 1 || strings.Count(log, "WARN") != 1 || !strings.Contains(warnings, want) || strings.Contains(said+warnings+log, "hunter2") {
			t.Errorf("%q: %d writes, the warnings %s, and the log\n%s", bad, r.db.writes, warnings, log)
		}
		p.list.Store(good)
		r.is(strings.Count(r.refresh(), "unchanged"), "20")
		r.is(r.Warnings(), "[]")
	}
}

func TestARefreshWithoutRoomStillUpdates(t *testing.T) {
	r := newRig(t)
	r.config.Ingest.MaxChannels = 2
	r.addPartner(t, m3u("A h/a")).list.Store(m3u("B h/b", "C h/c", "A h/a?t=2"))
	r.is(r.refresh(), "added b, skipped, updated a")
	r.is(len(r.Warnings()), "1")
}

func TestARefreshWithoutMemoryStillUpdates(t *testing.T) {
	r := newRig(t)
	r.addPartner(t, m3u("A h/a")).list.Store(m3u("B h/b", "C h/c", "A h/a?t=2"))
	enough := r.opts.CheckMemory
	r.opts.CheckMemory = func(_ int64, what, _ string) error { return errors.New(what) }
	r.is(r.refresh(), "skipped, skipped, updated a")
	r.is(strings.Contains(fmt.Sprint(r.Warnings()), "the list's 2 new channels need"), "true")
	r.opts.CheckMemory = enough
	r.is(r.refresh(), "added b, added c, unchanged a")
	r.is(r.Warnings(), "[]")
}

type leases = records.Leases // a field of that name would hide the method

// heldBy is the leases of a fleet in which one origin has them all.
type heldBy struct {
	leases
	node string
}

func (h heldBy) Hold(context.Context, records.Lease) (string, error) { return h.node, nil }

func TestOneOriginRefreshesByTheSchedule(t *testing.T) {
	r := newRig(t)
	p := r.addPartner(t, m3u("A h/a"))
	f := func(after time.Duration, requests string) {
		t.Helper()
		p.requests.Store(0)
		r.refreshDue(t.Context(), time.Now().Add(after))
		r.is(p.requests.Load(), requests)
	}
	f(5*time.Hour, "0")
	p.list.Store("")
	f(6*time.Hour, "1")
	f(time.Minute, "0")
	p.list.Store(m3u("A h/new"))
	f(retryAfter, "1")
	r.is(r.inputs("a"), "[http://h/new]")
	r.opts.Leases = heldBy{node: "other"}
	f(7*time.Hour, "0")
	r.opts.Node = "other"
	f(7*time.Hour, "1")
	r.opts.Leads = func() bool { return false }
	f(7*time.Hour, "0")
}

func TestAnXtreamLoginBringsItsEPGAndItsLimit(t *testing.T) {
	responses := map[string]string{
		"":                    `{"user_info": {"auth": 1, "status": "Active", "max_connections": "2", "allowed_output_formats": ["m3u8", "ts"]}}`,
		"get_live_categories": `{"3": {"category_id": 5, "category_name": "Late"}}`,
		"get_live_streams": `[{"name": "Two", "stream_id": 8, "category_ids": null, "stream_icon": false},
			{"name": 24, "stream_id": "7", "category_id": "5", "epg_channel_id": null, "is_adult": "1", "tv_archive": 1}]`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		switch {
		case req.FormValue("password") != "hunter/2":
			fmt.Fprint(w, `{"user_info": {"auth": 0}}`)
		case req.URL.Path == "/get.php":
			fmt.Fprint(w, m3u("Three "+req.Host+"/you/p/9"))
		default:
			fmt.Fprint(w, responses[req.FormValue("action")])
		}
	}))
	defer server.Close()
	r := newRig(t)
	login := api.ImportRequest{Source: "partner", URL: server.URL + "/", Username: "me", Password: "hunter3"}
	r.is(results(r.Import(t.Context(), &login)), "url: the Xtream server at 127.0.0.1: it refuses the username and the password")
	login.Password = "hunter/2\r\n"
	out, err := r.Import(t.Context(), &login)
	r.is(results(out, err), "added 24, added two")
	r.is(out.Dropped, "[{the provider's catch-up 1 24}]")
	r.is(strings.Contains(string(jsonOf(out)), "hunter"), "false")
	r.is(r.inputs("24")[0], server.URL+"/live/me/hunter%2F2/7.ts")
	r.is([]any{r.listing("24").Tags, r.listing("24").Adult, r.listing("24").StreamID, accountOf(r.store, "24", r.inputs("24")[0])}, "[[Late] true 7 partner 2]")
	_, hosts := r.store.Guides().After(nil)
	r.is(hosts, "map["+server.URL+"/xmltv.php?password=hunter%2F2&username=me:127.0.0.1]")

	_, err = r.Change(t.Context(), "partner", api.SourceSettings{Connections: new(1), EPG: new(false)})
	r.ok(err)
	r.is(r.refresh(), "unchanged 24, unchanged two")
	r.is(r.store.Guides().urls, "[]")
	r.is(results(r.Import(t.Context(), &api.ImportRequest{URL: server.URL + "/get.php?username=you&password=hunter/2"})), "added three")
	r.is([]any{accountOf(r.store, "24", r.inputs("24")[0]), accountOf(r.store, "three", r.inputs("three")[0]), len(r.store.Guides().urls)}, "[partner 1 127-0-0-1 2 1]")
}

// An encoder restarts a channel only after a write of its definition, so no viewer notices such a refresh.
func TestRefreshingAnUnchangedListWritesNothing(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	tier.In(t, tier.Timing)
	r := newRig(t)
	r.config.Ingest.MaxChannels = 5000
	r.addPartner(t, m3u(numbered(5000)...))
	r.restart()
	r.db.writes = 0
	began := time.Now()
	r.is(strings.Count(r.refresh(), "unchanged"), "5000")
	tier.AtMost(t, "the refresh of 5,000 unchanged channels", time.Since(began), 2*time.Second)
	r.is(r.db.writes, "0")
}

func TestAGzippedListWorksLikeAPlainOne(t *testing.T) {
	r := newRig(t)
	gzipped := func(text string) string {
		var file strings.Builder
		w := gzip.NewWriter(&file)
		fmt.Fprint(w, text)
		r.ok(w.Close())
		return file.String()
	}
	p := r.addPartner(t, gzipped(m3u("A h/a")))
	longer := gzipped(m3u("A h/a", "B h/b"))
	p.list.Store(longer[:len(longer)-4])
	r.is(strings.Contains(r.refresh(), "the gzipped file is cut short"), "true")
	p.list.Store(longer)
	r.is(r.refresh(), "unchanged a, added b")

	file := base64.StdEncoding.EncodeToString([]byte(gzipped(m3u("C other/c"))))
	out, err := r.Import(t.Context(), &api.ImportRequest{From: "sport.m3u.gz", List: file})
	r.is(results(out, err), "added c")
	r.is(out.Source.Name, "sport")

	_, err = iptv.Read(strings.NewReader(gzipped(strings.Repeat("\n", 1<<20+1))), 1<<20)
	r.is(err, "decompress it: it has more than 1 MiB")
}

// The time of a write grows with the square of its new keys unless they are in order.
func TestAnImportWritesItsRecordsInOrder(t *testing.T) {
	r := newRig(t)
	var entries []string
	for i := range 30 {
		entries = append(entries, fmt.Sprintf("C%d h/%[1]d", i))
	}
	r.file(entries...)
	r.is([]any{r.inputs("c29"), r.db.mixed}, "[[http://h/29] false]")
}
