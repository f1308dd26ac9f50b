package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/viewerapi"
	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
	"weir/node/config"
	"weir/node/operations/storemove"
)

// A viewerApp uses the viewers' API at one edge, with one link.
type viewerApp struct {
	t    *testing.T
	edge *running
	link string
}

// call GETs a path of the API, or POSTs a body. It returns the status and the body.
func (a viewerApp) call(path, body string) string {
	if body == "" {
		return a.get(viewerapi.Root + path)
	}
	return a.posts(viewerapi.Root+path, body)
}

func (a viewerApp) posts(path, body string) string {
	resp, err := http.Post("http://"+a.edge.Addrs().Viewers+a.link+path, "text/plain", strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return fmt.Sprintf("%d %s", resp.StatusCode, text)
}

func (a viewerApp) get(path string) string {
	status, text := ask(a.t, "GET", "http://"+a.edge.Addrs().Viewers+a.link+path)
	return fmt.Sprint(status, " ", text)
}

// gets checks how a response begins, and returns its body.
func (a viewerApp) gets(want, path, body string) string {
	a.t.Helper()
	got := a.call(path, body)
	if !strings.HasPrefix(got, want) {
		a.t.Fatalf("%s %s: %s, want %s", path, body, got, want)
	}
	return got[len("200 "):]
}

func (a viewerApp) awaits(path, text string) {
	a.t.Helper()
	eventually(a.t, text+" in "+path, func() bool {
		time.Sleep(100 * time.Millisecond) // within the subscriber's rate
		return strings.Contains(a.call(path, ""), text)
	})
}

const mainMemory = "profiles/main/memory"

func positionIn(name string) string {
	return fmt.Sprintf(`{"history":[{"kind":"vod","name":%q,"at":%d,"position":61}]}`, name, time.Now().UnixMilli())
}

func (a viewerApp) watches(name string) { a.gets("200", mainMemory, positionIn(name)) }

// lastProfile posts a profile, and returns the last of the list.
func (a viewerApp) lastProfile(path, body string) viewerapi.Profile {
	var list viewerapi.Profiles
	if err := json.Unmarshal([]byte(a.gets("200", path, body)), &list); err != nil {
		a.t.Fatal(err)
	}
	return list.Profiles[len(list.Profiles)-1]
}

func profilesOrigin(t *testing.T) *config.Origin {
	c := originConfig()
	c.Listen, c.Store.Dir, c.Store.KeepFree, c.Subscribers.Secret, c.Catalog.Serve = unusedAddr(t), t.TempDir(), 16*config.MiB, originsSecret, true
	return c
}

func profilesEdge(t *testing.T, o operator) *config.Edge {
	c := edgeConfig("http://" + o.Addrs().Viewers)
	c.Subscribers.Secret, c.Cluster.StateDir = originsSecret, t.TempDir()
	return c
}

// openApp starts an edge, and waits until it has the subscribers.
func openApp(t *testing.T, c *config.Edge, link string) viewerApp {
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	e := startEdge(t, c)
	eventually(t, "the subscribers", func() bool {
		return !e.edge.Components().Subscribers.Missing() && e.edge.Components().Subscribers.Len() > 0
	})
	return viewerApp{t, e, link}
}

func (o operator) linkOf(name string) string {
	return o.subscribes(name, api.SubscriberRequest{Password: new("the password"), Packages: &[]string{"all"}}).Link
}

// storedProfiles returns the rows of a table as text.
func storedProfiles(t *testing.T, file string) (text string) {
	thaw, err := records.FreezeTable(t.Context(), file)
	if err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(file)
	name := filepath.Join(t.TempDir(), "copy")
	if err := errors.Join(err, thaw(), os.WriteFile(name, content, 0o600)); err != nil {
		t.Fatal(err)
	}
	table := records.NewTableFile(name)
	defer table.Close()
	for rows, err := range records.Pages(t.Context(), table, false) {
		text += fmt.Sprintf("%s %v", rows, err)
	}
	return text
}

func TestAProfileFollowsItsSubscriberAndEndsWithThem(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := profilesOrigin(t)
	o := newOperator(t, c)
	ann, bob := o.linkOf("ann"), o.linkOf("bob")
	tv, phone := openApp(t, profilesEdge(t, o), ann), openApp(t, profilesEdge(t, o), ann)
	_, cursor := o.feeds("")
	tv.watches("sintel")
	phone.awaits(mainMemory, `"position":61`)
	second := tv.lastProfile("profiles", `{"name":"<Tom>"}`)
	for range 4 {
		phone.gets("200", "profiles", `{"name":"guest"}`)
	}
	tv.gets("409 too_many_profiles", "profiles", `{"name":"guest"}`)
	if _, after := o.feeds(""); after != cursor || second.Name != "<Tom>" || second.Link != ann {
		t.Error(cursor, after, second)
	}

	neighbour := viewerApp{t, tv.edge, bob}
	neighbour.gets(`200 {"now"`, mainMemory, "")
	neighbour.gets("404 no_such_profile", "profiles/"+second.ID+"/memory", "")
	neighbour.gets("404 no_such_profile", "profiles/"+second.ID+"/remove", "{}")
	viewerApp{t, tv.edge, ""}.gets("403 no_subscriber", mainMemory, "")
	tv.gets("200", "profiles/"+second.ID+"/remove", "{}")
	phone.gets("404 no_such_profile", "profiles/"+second.ID+"/memory", "")

	neighbour.watches("bunny")
	var created time.Time
	for range 3 { // within a second
		was, err := o.Subscriber(t.Context(), http.MethodDelete, "ann", nil)
		if err != nil || !was.Created.After(created) {
			t.Fatal(was, created, err)
		}
		created, phone.link = was.Created, o.linkOf("ann")
	}
	phone.awaits(mainMemory, `200 {"now"`)
	eventually(t, "the deletion", func() bool {
		rows := storedProfiles(t, c.TableFile(records.ProfilesFile))
		return !strings.Contains(rows, "ann") && strings.Contains(rows, "bunny")
	})
}

func TestAChildWatchesWithinTheLimitAndLeavesByThePIN(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	channels := map[string]string{"toons": `{"age_rating":"FSK 12"}`, "teens": `{"age_rating":"PG-13"}`, "promo": `{"age_rating":"TV-MA"}`,
		"night": `{"age_rating":"0","adult":true}`, "news": `{"title":"news"}`}
	for name, edit := range channels {
		pushClip(t, o.Addrs().Ingest, "", name)
		var reply any
		if status := say(t, "PATCH", "http://"+o.Addrs().Admin+api.CatalogPath+"/channels/"+name, adminToken, edit, &reply); status != 200 {
			t.Fatal(status, reply)
		}
	}
	if _, err := o.SetRights(t.Context(), "channels", "promo", api.RightsRequest{Free: true}); err != nil {
		t.Fatal(err)
	}
	parent := openApp(t, profilesEdge(t, o), o.linkOf("ann"))
	parent.gets("409 pin_needed", "profiles", `{"name":"Tom","age_limit":12}`)
	parent.gets("200", "pin", `{"pin":"٤٧١١"}`)
	tom := parent.lastProfile("profiles", `{"name":"Tom","age_limit":12}`)
	child := openApp(t, profilesEdge(t, o), tom.Link)
	eventually(t, "the lineup and the rights", func() bool {
		l := child.edge.edge.Components().Edge.Lineup()
		return l != nil && len(l.Channels) == 5 && strings.HasPrefix(viewerApp{t, child.edge, ""}.get("/live/promo/index.m3u8"), "200")
	})
	sees := func(link, want string) {
		t.Helper()
		app := viewerApp{t, child.edge, link}
		for name := range channels {
			allowed := strings.Contains(want, name)
			for _, list := range []string{"", "/catalog.json", "/guide.xml", viewerapi.Root + "channels"} {
				if got := app.get(list); strings.Contains(got, name) != allowed || link != parent.link && strings.Contains(got, parent.link) {
					t.Errorf("%s in %s, want only %s: %s", name, list, want, got)
				}
			}
			for _, file := range []string{"index.m3u8", "index.mpd", "video.mp4"} {
				if got := app.get("/live/" + name + "/" + file); strings.HasPrefix(got, "403 age_limit") == allowed {
					t.Errorf("%s/%s, want only %s: %.80s", name, file, want, got)
				}
			}
		}
	}
	sees(parent.link, "toons teens promo night news")
	sees(tom.Link, "toons")
	sees(parent.lastProfile("profiles/"+tom.ID, `{"name":"Tom","age_limit":13,"unrated":true}`).Link, "toons teens news")

	child.gets("200", "profiles/"+tom.ID+"/memory", positionIn("bunny"))
	for _, path := range []string{"profiles", "profiles/" + tom.ID, "profiles/" + tom.ID + "/remove", "pin", "login/confirm", mainMemory} {
		child.gets("403 child_profile", path, "{}")
	}
	child.gets("403 child_profile", mainMemory, "")
	parent.gets("200", "profiles/"+tom.ID, `{"name":"Tom"}`)
	if list := child.gets("200", "profiles", ""); strings.Contains(list, parent.link) {
		t.Error(list)
	}
	child.gets(`200 {"link":"`+parent.link, "leave", `{"pin":"4711"}`)
	edges := []viewerApp{child, {t, parent.edge, tom.Link}}
	for i := range 5 {
		edges[i%2].gets("403 wrong_pin", "leave", `{"pin":"0000"}`)
	}
	edges[1].gets("429 rate_pin", "leave", `{"pin":"4711"}`)

	o.end(t)
	child.gets("503 profiles_unavailable", "leave", `{"pin":"4711"}`)
	if got := child.get("/live/teens/index.m3u8"); !strings.HasPrefix(got, "403 age_limit") {
		t.Error("without origins:", got)
	}
}

func TestALowerLimitHoldsForAChildsFormerLink(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	pushClip(t, o.Addrs().Ingest, "", "teens")
	var reply any
	if status := say(t, "PATCH", "http://"+o.Addrs().Admin+api.CatalogPath+"/channels/teens", adminToken, `{"age_rating":"12"}`, &reply); status != 200 {
		t.Fatal(status, reply)
	}
	parent := openApp(t, profilesEdge(t, o), o.linkOf("ann"))
	parent.gets("200", "pin", `{"pin":"4711"}`)
	tom := parent.lastProfile("profiles", `{"name":"Tom","age_limit":12}`)
	near, far := viewerApp{t, parent.edge, tom.Link}, openApp(t, profilesEdge(t, o), tom.Link)
	refused := func(a viewerApp) bool { return strings.HasPrefix(a.get("/live/teens/index.m3u8"), "403 age_limit") }
	near.awaits("channels", "teens")
	viewerApp{t, far.edge, parent.link}.awaits("channels", `"age_rating":"12"`)

	parent.gets("200", "profiles/"+tom.ID, `{"name":"Tom","age_limit":6}`)
	if !refused(near) || strings.Contains(near.call("channels", ""), "teens") {
		t.Error("the parent's edge keeps the former limit")
	}
	eventually(t, "the lower limit at another edge", func() bool { return refused(far) })
	parent.gets("200", "profiles/"+tom.ID, `{"name":"Tom","age_limit":12}`)
	if refused(near) {
		t.Error("the limit cannot be raised again")
	}
	parent.gets("200", "profiles/"+tom.ID+"/remove", "{}")
	if !refused(near) {
		t.Error("a removed profile keeps its limit")
	}
	near.gets(`200 {"link":"`+parent.link, "leave", `{"pin":"4711"}`)
}

func TestATelevisionLogsInThroughOtherEdges(t *testing.T) {
	tier.Long(t)
	for _, by := range []string{"origin", "cluster"} {
		t.Run(by, func(t *testing.T) {
			t.Parallel()
			o := newOperator(t, profilesOrigin(t))
			ann, bob := o.linkOf("ann"), o.linkOf("bob")
			var tvs []viewerApp
			for i := range 3 {
				c := profilesEdge(t, o)
				if by == "cluster" {
					c.Name, c.Cluster.Secret = fmt.Sprint("e", i), "cluster-secret-16"
					for _, tv := range tvs {
						c.Cluster.Join = append(c.Cluster.Join, tv.edge.Addrs().Gossip)
					}
				}
				tvs = append(tvs, openApp(t, c, ""))
			}
			if by == "cluster" {
				for _, tv := range tvs {
					eventually(t, "the cluster", func() bool { return tv.edge.core.Seat.Alive() == 3 })
				}
				o.end(t)
			}
			login, other := tvs[0].gets("200", "login/code", "{}"), tvs[0].gets("200", "login/code", "{}")
			tvs[0].gets("200 {}", "login/poll", login)
			viewerApp{t, tvs[1].edge, ann}.gets("200", "login/confirm", strings.ToLower(strings.ReplaceAll(login, "-", " ")))
			for i := range 10 {
				viewerApp{t, tvs[1+i%2].edge, bob}.gets("404 no_such_code", "login/confirm", `{"code":"BBBB-BBBB"}`)
			}
			viewerApp{t, tvs[0].edge, bob}.gets("429 rate_login", "login/confirm", other)
			for _, tv := range tvs {
				tv.gets(`200 {"link":"`+ann, "login/poll", login)
				tv.gets("200 {}", "login/poll", other)
			}
		})
	}
}

func TestChangesOutlastADeadOriginAndARestartOfTheEdge(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := profilesOrigin(t)
	o := newOperator(t, c)
	edge := profilesEdge(t, o)
	tv := openApp(t, edge, o.linkOf("ann"))
	o.end(t)
	tv.watches("sintel")
	tv.gets("503 profiles_unavailable", mainMemory, "")
	tv.edge.end(t)
	openApp(t, edge, tv.link)
	openApp(t, profilesEdge(t, newOperator(t, c)), tv.link).awaits(mainMemory, "sintel")
}

func TestBothOriginsOfAPairHaveTheProfiles(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	for _, s := range []*pairSite{a, b} {
		s.write("subscribers.secret", originsSecret)
		s.startWithStore("subscribers: {secret_file: subscribers.secret}")
	}
	both := profilesEdge(t, a.operator)
	both.Origins = append(both.Origins, "http://"+b.Addrs().Viewers)
	tv := openApp(t, both, a.linkOf("ann"))
	phone := openApp(t, profilesEdge(t, b.operator), tv.link)
	tv.watches("sintel")
	phone.awaits(mainMemory, "sintel")
	a.end(t)
	tv.watches("bunny")
	phone.awaits(mainMemory, "bunny")
}

func TestProfilesMoveIntoADatabaseAndOutlastItsOutage(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, pg := profilesOrigin(t), pgserver.Start(t)
	o := newOperator(t, c)
	tv := openApp(t, profilesEdge(t, o), o.linkOf("ann"))
	tv.gets("200", "profiles", `{"name":"Tom"}`)
	o.end(t)
	export, err := storemove.Embedded(t.Context(), c, false)
	if err != nil {
		t.Fatal(err)
	}
	db, err := postgres.Open(t.Context(), postgres.Options{URL: pg.URL})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Import(t.Context(), export), db.Close()); err != nil {
		t.Fatal(err)
	}
	for _, member := range []*config.Origin{c, profilesOrigin(t)} {
		member.Database, member.Fleet.Listen = pg.URL, "127.0.0.1:0"
		o = newOperator(t, member)
	}
	phone := openApp(t, profilesEdge(t, o), tv.link)
	phone.awaits("profiles", "Tom")

	pg.Stop()
	tv.watches("sintel")
	eventually(t, "a batch fails", func() bool { return tv.edge.counter(t, "weir_edge_profiles_failures_total") > 0 })
	pg.Restart()
	phone.awaits(mainMemory, "sintel")

	name := filepath.Join(t.TempDir(), "dump")
	dump := records.NewTableFile(name)
	err = errors.Join(postgres.DumpProfiles(t.Context(), pg.URL, dump), dump.Close())
	if rows := storedProfiles(t, name); err != nil || !strings.Contains(rows, "Tom") || !strings.Contains(rows, "sintel") {
		t.Error(rows, err)
	}
}
