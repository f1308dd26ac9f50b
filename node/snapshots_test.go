package node

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/s3server"
	"weir/bench/tier"
	"weir/encoder"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/node/operations/status"
	"weir/origin"
)

func (o operator) makesSnapshot() string {
	o.t.Helper()
	made, err := o.MakeSnapshot(o.t.Context())
	if err != nil {
		o.t.Fatal(err)
	}
	return made.ID
}

// restores checks how many are added, changed and kept.
func (o operator) restores(id string, r api.SnapshotRestore, want string) api.Restored {
	o.t.Helper()
	done, err := o.RestoreSnapshot(o.t.Context(), id, r)
	if got := fmt.Sprint(done.Added, done.Changed, done.Kept); err != nil || got != want {
		o.t.Fatalf("%+v: %+v, %v, want %s", r, done, err, want)
	}
	return done
}

// sends makes requests, each a method, a path below the API and a body, and returns the last response as text.
func (o operator) sends(requests ...string) string {
	o.t.Helper()
	var last map[string]any
	for _, request := range requests {
		last = walker{o.t, o.running, adminToken}.call("%s", request)
	}
	return fmt.Sprint(last)
}

func (o operator) subscriberNow(name string) api.Subscriber {
	s, _ := o.Subscriber(o.t.Context(), http.MethodGet, name, nil) // a missing one is zero
	return s
}

// undoesAt makes mistakes at one origin, undoes them there, and expects both origins to be as before.
func undoesAt(a, b operator) {
	t := a.t
	a.sends(`PUT packages/basic {"channels": ["news"]}`, `PUT subscribers/Ann {"packages": ["basic"], "password": "the password"}`,
		`PUT channels/news/encoder {"input": "test", "on_air": false, "title": "News 24"}`, `PATCH settings {"set": {"brand.name": "Ours"}}`)
	link := a.subscriberNow("ann").Link
	tv := openApp(t, profilesEdge(t, b), link)
	tv.gets("200", "profiles", `{"name":"Tom"}`)
	openApp(t, profilesEdge(t, a), link).awaits("profiles", "Tom")
	id := a.makesSnapshot()

	b.sends("DELETE subscribers/ann", "DELETE packages/basic", `PATCH catalog/channels/news {"title": "Oops"}`, `PUT rights/channels/news {"countries": ["DE"]}`,
		"DELETE channels/news", `PATCH settings {"set": {"brand.name": "Oops", "player.latency": "steady"}}`)
	eventually(t, "the end of the link", func() bool { return !strings.HasPrefix(tv.call("profiles", ""), "200") })
	eventually(t, "the end of the profiles", func() bool {
		rows, _, err := a.origin.Components().Profiles.Table().Scan(t.Context(), "", true)
		others, _, _ := b.origin.Components().Profiles.Table().Scan(t.Context(), "", true)
		isProfile := func(r records.Row) bool { return !strings.HasPrefix(r.Key, "last /") } // those rows have everybody's last playbacks
		return err == nil && !slices.ContainsFunc(append(rows, others...), isProfile)
	})

	request := api.SnapshotRestore{Subscribers: []string{"ANN"}, Channels: []string{"News"}, All: []string{"settings"}, DryRun: true,
		Overwrite: true, Reopen: true}
	preview := a.restores(id, request, "3 2 0")
	if text := fmt.Sprint(preview.Items); !strings.Contains(text, "Oops Ours") || a.subscriberNow("ann").Name != "" || preview.Before != "" {
		t.Fatalf("the preview is %+v", preview)
	}
	request.DryRun = false
	if done := a.restores(id, request, "3 2 0"); done.Before == "" {
		t.Error("the state before is not saved")
	}
	for _, o := range []operator{a, b} {
		if s := o.subscriberNow("ann"); s.Link != link || s.Name != "Ann" {
			t.Errorf("the subscriber is %+v", s)
		}
		eventually(t, "the channel", func() bool {
			text := o.sends("GET channels/news/encoder")
			return strings.Contains(text, "input:[test]") && strings.Contains(text, "News 24")
		})
		if text := o.sends("GET settings/export"); !strings.Contains(text, "Ours") || strings.Contains(text, "steady") {
			t.Errorf("the settings are %s", text)
		}
		if text := o.sends("GET packages/basic") + o.sends("GET rights/channels/news"); !strings.Contains(text, "channels:[news]") || strings.Contains(text, "DE") {
			t.Errorf("the package and the rights are %s", text)
		}
	}
	openApp(t, profilesEdge(t, b), link).awaits("profiles", "Tom")
	tv.awaits("profiles", "Tom")
	a.restores(id, request, "0 0 3")
}

func TestAPairUndoesMistakesFromOneOriginsSnapshot(t *testing.T) {
	tier.Long(t)
	a, b := newPairSites(t)
	for _, s := range []*pairSite{a, b} {
		s.write("subscribers.secret", originsSecret)
		s.startWithStore("subscribers: {secret_file: subscribers.secret}")
	}
	undoesAt(a.operator, b.operator)
}

func TestAFleetUndoesMistakesFromOneOriginsSnapshot(t *testing.T) {
	tier.Long(t)
	pg := pgserver.Start(t)
	join := func() operator {
		c := profilesOrigin(t)
		c.Database, c.Fleet.Listen = pg.URL, "127.0.0.1:0"
		return newOperator(t, c)
	}
	a := join()
	undoesAt(a, join())

	pg.Stop()
	a.makesSnapshot()
	if all, err := a.Snapshots(t.Context()); err != nil || !strings.Contains(fmt.Sprint(all.Warnings), "not viewers' profiles") {
		t.Errorf("without the database: %+v, %v", all, err)
	}
}

func TestARestoreOfWhatIsMissingUndoesNoRenewal(t *testing.T) {
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	file := []byte("name,password,external_id\n")
	for i := range 2500 { // more than one write
		file = fmt.Appendf(file, "c%04d,hunter2,%[1]d\n", i)
	}
	if _, err := o.ImportSubscribers(t.Context(), bytes.NewReader(file), nil); err != nil {
		t.Fatal(err)
	}
	id := o.makesSnapshot()
	o.sends("DELETE subscribers/c0001", "DELETE subscribers/c2499", `PATCH subscribers/c0002 {"expires": "2099-01-01"}`, `PUT subscribers/newer {"external_id": "1"}`)
	all := api.SnapshotRestore{All: []string{"subscribers"}}
	done := o.restores(id, all, "2 0 2498")
	if o.subscriberNow("c0002").Expires.IsZero() || o.subscriberNow("c2499").ExternalID != "2499" || o.subscriberNow("c0001").ExternalID != "" || len(done.Items[0].Notes) != 1 {
		t.Errorf("%+v", done)
	}
	all.Overwrite = true
	o.restores(id, all, "0 0 2500") // the expiry is earlier than none
	all.Reopen = true
	o.restores(id, all, "0 1 2499")
	o.restores(id, all, "0 0 2500")
	if !o.subscriberNow("c0002").Expires.IsZero() || o.subscriberNow("newer").ExternalID != "1" {
		t.Error("the expiry has stayed, or a newer subscriber has not")
	}
}

func TestAReplacedLinkReturnsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	leaked := o.linkOf("ann")
	id := o.makesSnapshot()
	o.sends("POST subscribers/ann/link")
	second := o.subscriberNow("ann").Link
	ann := api.SnapshotRestore{Subscribers: []string{"ann"}, Overwrite: true}
	if done := o.restores(id, ann, "0 0 1"); o.subscriberNow("ann").Link != second || len(done.Items) != 1 {
		t.Errorf("the link has changed, or no note says why not: %+v", done)
	}
	o.sends("DELETE subscribers/ann")
	o.restores(id, ann, "1 0 0")
	if o.subscriberNow("ann").Link == leaked {
		t.Error("the leaked link works again")
	}
	ann.ReplacedLinks = true
	if done := o.restores(id, ann, "0 1 0"); o.subscriberNow("ann").Link != leaked || strings.Contains(fmt.Sprint(done), leaked) {
		t.Errorf("the link has not returned, or shows: %+v", done)
	}
}

func TestARestoreThatIsRefusedChangesNothing(t *testing.T) {
	t.Parallel()
	c := profilesOrigin(t)
	o := newOperator(t, c)
	o.linkOf("ann")
	id := o.makesSnapshot()
	o.sends("DELETE subscribers/ann", `PATCH settings {"set": {"brand.name": "Newer"}}`)
	refuses := func(r api.SnapshotRestore, want string) {
		t.Helper()
		r.Subscribers, r.Settings = append(r.Subscribers, "ann"), append(r.Settings, "brand.name")
		_, err := o.RestoreSnapshot(t.Context(), id, r)
		if !strings.Contains(fmt.Sprint(err), want) || o.subscriberNow("ann").Name != "" || !strings.Contains(o.sends("GET settings/export"), "Newer") {
			t.Errorf("%+v: %v, want %q and no change", r, err, want)
		}
	}
	refuses(api.SnapshotRestore{Subscribers: []string{"zoe"}}, `no subscriber "zoe"`)
	refuses(api.SnapshotRestore{Packages: []string{"gold"}}, `no package "gold"`)
	refuses(api.SnapshotRestore{Channels: []string{"nope"}}, `no channel "nope"`)
	refuses(api.SnapshotRestore{Settings: []string{"brand.nam"}}, "brand.nam")
	refuses(api.SnapshotRestore{All: []string{"videos"}}, "videos")
	name := filepath.Join(c.Store.Dir, "snapshots", id+".zip")
	content, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	clear(content[200:300]) // with one bit changed, the records may still unpack as they were
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
	refuses(api.SnapshotRestore{}, "is damaged")
}

func TestARestoredChannelIsOnAirAgain(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	var since time.Time
	publishes := func() bool {
		s, err := o.origin.Components().Origin.Stream("news")
		return err == nil && s.State == origin.StateLive && s.LastPush.After(since) && !o.origin.Components().Added.IsStopped("news")
	}
	o.sends(`PUT channels/news/encoder {"input": "test", "ladder": ["144p"]}`)
	eventually(t, "the channel", publishes)
	id := o.makesSnapshot()
	o.sends("POST channels/news/end")
	o.restores(id, api.SnapshotRestore{All: []string{"channels"}}, "0 1 0")
	since = time.Now()
	eventually(t, "the channel after the restore", publishes)

	fate := func(channel, want string) { // as an alert tells it
		t.Helper()
		if got := status.Fate(t.Context(), o.core.OwnClient(), channel); got != want {
			t.Errorf("the fate of %s is %q, want %q", channel, got, want)
		}
	}
	fate("news", "")
	fate("unknown", "deleted")
	o.sends("DELETE channels/news?confirm=true")
	fate("news", "deleted")
	o.restores(id, api.SnapshotRestore{All: []string{"channels"}}, "1 0 0")
	if s, err := o.origin.Components().Origin.Stream("news"); err == nil && s.State == origin.StateRemoved {
		t.Error("the restored channel is still deleted")
	}
	since = time.Now()
	eventually(t, "the deleted channel after the restore", publishes)
}

// The encoder follows the records by itself, and may see that a channel is started before the restore has resumed it.
func TestARestoreStartsAnEncoderThatHasSeenItsRecordEarly(t *testing.T) {
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	live := o.origin.Components()
	o.sends(`PUT channels/c/encoder {"input": "publish"}`)
	o.findsFFmpeg()
	resp, err := live.Origin.LocalIngest().Serve(t.Context(), &web.Request{Method: http.MethodPut, Path: "/ingest/c/0.vtt", Body: strings.NewReader("WEBVTT\n")})
	if err != nil {
		t.Fatal(err)
	}
	resp.Close()
	o.sends("POST channels/c/end")
	if err := live.Transcoder.SetOnAir("c", true); err != nil {
		t.Fatal(err)
	}
	if err := o.origin.Components().FollowChannels(t.Context(), []string{"c"}); err != nil {
		t.Fatal(err)
	}
	if s, ok := live.Transcoder.Status("c"); !ok || s.State == encoder.Stopped {
		t.Errorf("%+v, %v", s, ok)
	}
}

// The partner changes the addresses of its streams now and then, so a channel that returns has to follow its list.
func TestAnImportedChannelReturnsToItsSource(t *testing.T) {
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	entries := []api.Entry{{Title: "Day One", Input: "http://127.0.0.1:9/1.ts"}}
	if _, err := o.Import(t.Context(), api.ImportRequest{Source: "partner", Entries: entries}); err != nil {
		t.Fatal(err)
	}
	id := o.makesSnapshot()
	o.sends("DELETE channels/day-one")
	eventually(t, "the source's note of the removal", func() bool {
		member, err := o.origin.Components().Records.Get(t.Context(), "source", "partner/day-one")
		return err == nil && bytes.Contains(member.Value, []byte(`"deleted"`))
	})
	if done := o.restores(id, api.SnapshotRestore{All: []string{"channels"}, Missing: true}, "1 0 0"); !slices.Contains(done.Notes, api.LinksStayRevoked) {
		t.Errorf("the operator does not hear that the channel's links stay revoked: %q", done.Notes)
	}
	if source, err := o.Source(t.Context(), "partner"); err != nil || source.Listed != 1 || source.Deleted != 0 {
		t.Errorf("the source is %+v, %v", source, err)
	}
	eventually(t, "the title", func() bool { return strings.Contains(o.sends("GET catalog/channels/day-one"), "title:Day One") })
}

// Else the restore, or an edit of another field at the other origin of a pair that is split, would be lost.
func TestAChannelIsRestoredByField(t *testing.T) {
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	o.sends(`PUT channels/news/encoder {"input": "test", "on_air": false}`)
	id := o.makesSnapshot()
	o.sends(`PUT channels/news/encoder {"input": "test", "ladder": ["144p"], "on_air": false}`)
	o.restores(id, api.SnapshotRestore{Channels: []string{"news"}}, "0 1 0")
	now, err := o.origin.Components().Records.Get(t.Context(), "channel", "news")
	if err != nil || now.StampOf("ladder") != now.Stamp() || now.StampOf("input") == now.Stamp() {
		t.Errorf("%+v, %v", now, err)
	}
}

func TestSnapshotsAreCopiedToTheirOwnBucket(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, server := profilesOrigin(t), s3server.Start(t)
	c.Backups.S3.Bucket, c.Backups.S3.Endpoint, c.Backups.S3.CredentialsFile = s3server.Bucket, server.URL, server.CredentialsFile
	o := newOperator(t, c)
	id := o.makesSnapshot()
	eventually(t, "the copy", func() bool { all, _ := o.Snapshots(t.Context()); return !all.Away.IsZero() })
	if keys := server.Keys(); len(keys) != 1 || !strings.Contains(keys[0], "/"+id) || !strings.HasSuffix(keys[0], ".zip.age") {
		t.Errorf("the bucket has %v", keys)
	}
	server.Kill()
	o.makesSnapshot()
	eventually(t, "the warning", func() bool { return strings.Contains(o.sends("GET /-/ready"), "not copied to backups.s3") })
}
