package subscribers

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

const secret = "a secret of subscribers"

// A running is a Registry that follows its store until the test ends.
type running struct {
	*Registry
	o Options
	t testing.TB
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newStore(t testing.TB, file string) *records.DB {
	db, err := records.Open(records.Options{File: file})
	check(t, err)
	t.Cleanup(func() { check(t, db.Close()) })
	return db
}

func start(t testing.TB, change ...func(*Options)) running {
	o := Options{Secret: secret, Registerer: prometheus.NewRegistry(),
		Choices: func() []api.PackageChoice {
			return []api.PackageChoice{{Field: "channels", Name: "news"}, {Field: "groups", Name: "Sport"}}
		}}
	for _, c := range change {
		c(&o)
	}
	if o.Records == nil {
		o.Records = newStore(t, "")
	}
	r, done := New(o), make(chan error)
	ctx, stop := context.WithCancel(context.Background())
	go func() { done <- r.Run(ctx) }()
	t.Cleanup(func() { stop(); check(t, <-done) })
	return running{r, o, t}
}

func on(store records.Store) func(*Options) { return func(o *Options) { o.Records = store } }

// try sends a PUT with a body in JSON.
func (r running) try(name, body string) (api.Subscriber, error) {
	var req api.SubscriberRequest
	check(r.t, api.Decode([]byte(body), &req))
	s, _, err := r.Accounts.Set(r.t.Context(), name, req, true)
	return s, err
}

func (r running) put(name, body string) api.Subscriber {
	r.t.Helper()
	s, err := r.try(name, body)
	check(r.t, err)
	return s
}

func (r running) addPackages(names ...string) {
	for _, name := range names {
		_, _, err := r.Packages.Set(r.t.Context(), name, api.PackageRequest{Channels: []string{"news"}})
		check(r.t, err)
	}
}

func (r running) logsIn(name, password string) bool {
	e, _ := r.replica.find(name)
	return e != nil && r.replica.keys.Verify(name, password, e.hash)
}

// A billing system repeats a request whose response it has lost. The customer keeps their link through renewals.
func TestARepeatedRequestChangesNothingAndOnlyAPasswordChangesTheLink(t *testing.T) {
	r := start(t)
	const body = `{"expires": "2030-01-31", "streams": 2, "external_id": "17"}`
	first, again := r.put("Ann", body), r.put("ann", body)
	if !r.logsIn("ann", first.Password) || again.Password != "" || again.Version != first.Version || again.Name != "Ann" {
		t.Errorf("%+v, and then %+v", first, again)
	}
	if got := fmt.Sprint(first.Packages, first.Expires, first.State); got != "[all] 2030-01-31 23:59:59 +0000 UTCactive" {
		t.Error(got)
	}
	renewed := r.put("ann", `{"expires": "2031-01-31T12:00:00+01:00", "suspended": true}`)
	if renewed.Link != first.Link || renewed.Streams != 2 || renewed.State != api.SubscriberSuspended || renewed.Version == first.Version {
		t.Errorf("%+v", renewed)
	}
	other, err := r.Accounts.NewPassword(t.Context(), "ann")
	if err != nil || other.Link == first.Link || r.logsIn("ann", first.Password) || !r.logsIn("ann", other.Password) {
		t.Errorf("%+v, %v", other, err)
	}
	if rec, err := r.o.Records.Get(t.Context(), subscriberKind, "ann"); err != nil || strings.Contains(string(rec.Value), other.Password) {
		t.Errorf("%s, %v", rec.Value, err)
	}
	_, err = r.Accounts.Remove(t.Context(), "ann", "")
	check(t, err)
	if back := r.put("ann", `{"external_id": "17"}`); back.Streams != 0 || back.Password == "" {
		t.Errorf("%+v", back)
	}
}

func TestWrongRequestsNameTheirFieldAndChangeNothing(t *testing.T) {
	r := start(t)
	r.addPackages("basic")
	ann := r.put("ann", `{"external_id": "17", "packages": ["Basic"]}`)
	for _, c := range []struct{ name, body, want string }{
		{"a/b", `{}`, "bad_request name"},
		{"..", `{}`, "bad_request name"},
		{"bob\u200b", `{}`, "bad_request name"},
		{"bob", `{"password": ""}`, "bad_request password"},
		{"bob", `{"password": "hunter2\n"}`, "bad_request password"},
		{"bob", `{"expires": "31.1.2030"}`, "bad_request expires"},
		{"bob", `{"expires": "1970-01-01T00:00:00Z"}`, "bad_request expires"}, // 0 would be never
		{"bob", `{"streams": 101}`, "bad_request streams"},
		{"bob", `{"max_height": -1}`, "bad_request max_height"},
		{"bob", `{"max_bitrate": 3000}`, "bad_request max_bitrate"},
		{"bob", `{"packages": ["basic", "hunter2"]}`, "bad_request packages"},
		{"bob", `{"external_id": "17"}`, "exists external_id"},
		{"ANN", `{"version": "new"}`, "exists name"},
		{"ann", `{"version": "5", "streams": 1}`, "changed"},
	} {
		_, err := r.try(c.name, c.body)
		got := web.ReasonOf(err)
		for _, f := range api.FieldsOf(err) {
			got += " " + f.Field
		}
		if got != c.want || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s %s: %s: %v", c.name, c.body, got, err)
		}
	}
	if _, _, err := r.Accounts.Set(t.Context(), "bob", api.SubscriberRequest{}, false); web.ReasonOf(err) != "no_such_subscriber" {
		t.Error(err)
	}
	if all, err := r.Accounts.List(t.Context(), Query{Limit: 10}); err != nil || all.Total != 1 || all.Subscribers[0].Version != ann.Version {
		t.Errorf("%+v, %v", all, err)
	}
	if bob := r.put("bob", `{}`); len(bob.Packages) != 0 || len(bob.Warnings) != 1 {
		t.Errorf("beside other packages, all is the default: %+v", bob)
	}
	for reason, o := range map[string]func(*Options){"no_store": func(o *Options) { o.Volatile = true }, "no_subscribers": func(o *Options) { o.Secret = "" }} {
		if _, err := start(t, o).try("ann", `{}`); web.ReasonOf(err) != reason {
			t.Errorf("%s: %v", reason, err)
		}
	}
}

func TestListsAreSearchedAndPagedWhileTheyChange(t *testing.T) {
	r := start(t)
	r.addPackages("sport")
	r.put("dan", `{"expires": "2020-01-01"}`)
	r.put("Bob", `{"note": "Pays in Cash", "packages": ["sport"]}`)
	r.put("cy", `{"suspended": true, "external_id": "X-17"}`)
	r.put("ann", `{"external_id": "X-1"}`)
	list := func(q Query) string {
		q.Limit = 2
		page, err := r.Accounts.List(t.Context(), q)
		check(t, err)
		var names []string
		for _, s := range page.Subscribers {
			names = append(names, s.Name+s.Link)
		}
		return fmt.Sprint(names, " ", page.Total, " ", page.Next)
	}
	for want, q := range map[string]Query{
		"[ann Bob] 4 bob": {}, "[Bob cy] 4 cy": {Offset: 1}, "[] 4 ": {Offset: 9}, "[ann cy] 2 ": {Words: []string{"x-1"}}, "[ann] 1 ": {ExternalID: new("X-1")},
		"[] 0 ": {ExternalID: new("")}, "[Bob] 1 ": {Words: []string{"cash", "bo"}, Package: "Sport"}, "[dan] 1 ": {State: "expired"}, "[cy] 1 ": {State: "suspended"},
	} {
		if got := list(q); got != want {
			t.Errorf("%+v: %q, want %q", q, got, want)
		}
	}
	_, err := r.Accounts.Remove(t.Context(), "bob", "")
	check(t, err)
	if list(Query{After: "bob"}) != "[cy dan] 3 " {
		t.Error(list(Query{After: "bob"}))
	}
}

func TestAPackageStaysWhileSubscribersHaveIt(t *testing.T) {
	r := start(t)
	req := api.PackageRequest{Channels: []string{"news", "nwes", "news"}, Groups: []string{"sport"}}
	p, added, err := r.Packages.Set(t.Context(), "Fußball HD", req)
	if err != nil || !added || fmt.Sprint(p.Name, p.Channels, p.Warnings) != "fußball hd[news nwes] [the catalogue does not have these channels now: nwes]" {
		t.Fatalf("%+v, %v", p, err)
	}
	r.put("ann", `{"packages": ["fußball hd"]}`)
	if again, added, err := r.Packages.Set(t.Context(), p.Name, req); err != nil || added || again.Version != p.Version || again.Subscribers != 1 {
		t.Errorf("%+v, %v", again, err)
	}
	_, _, builtIn := r.Packages.Set(t.Context(), "all", req)
	_, _, comma := r.Packages.Set(t.Context(), "a,b", req)
	_, used := r.Packages.Remove(t.Context(), p.Name, "")
	r.put("ann", `{"packages": []}`)
	_, free := r.Packages.Remove(t.Context(), p.Name, p.Version)
	if web.ReasonOf(builtIn) != "exists" || web.ReasonOf(comma) != "bad_request" || web.ReasonOf(used) != "in_use" || free != nil {
		t.Error(builtIn, comma, used, free)
	}
}

// An operator starts an origin with the wrong file. They learn that, and with the right one all passwords work again.
func TestAnotherSecretIsReportedAndLosesNothing(t *testing.T) {
	right := start(t)
	ann := right.put("ann", `{"password": "hunter2"}`)
	wrong := start(t, on(right.o.Records), func(o *Options) { o.Secret = "another" })
	if s := wrong.put("ann", `{"streams": 2}`); len(s.Warnings) != 1 || !strings.Contains(fmt.Sprint(wrong.Warnings()), "of 1 subscribers were made with another secret") {
		t.Errorf("%q, %q", s.Warnings, wrong.Warnings())
	}
	if s, err := right.Accounts.Get(t.Context(), "ann"); err != nil || s.Link != ann.Link || s.Streams != 2 || !right.logsIn("ann", "hunter2") || len(right.Warnings()) > 0 {
		t.Errorf("%+v, %v, %q", s, err, right.Warnings())
	}
}

func TestARecordThatCannotBeReadKeepsNoOtherFromEdges(t *testing.T) {
	r := start(t)
	r.put("ann", `{}`)
	check(t, r.o.Records.Write(t.Context(), records.Change{Kind: subscriberKind, Key: "bob", Value: []byte(`{"name": "bob", "hash": "AA=="}`)}))
	check(t, r.replica.ready(t.Context()))
	var e edge
	check(t, e.fetch(r))
	warnings := strings.Join(r.Warnings().Texts(), "\n") // /-/ready shows them without a token, so they name nobody
	if e.String() != "ann:0 | all" || !strings.Contains(warnings, "1 subscribers or packages cannot be read") || strings.Contains(warnings, "bob") {
		t.Errorf("%s, %q", &e, r.Warnings())
	}
	r.put("bob", `{}`)
	if len(r.Warnings()) > 0 {
		t.Error(r.Warnings())
	}
}

// overtaken is a store in which another origin changes something just before the next write.
type overtaken struct {
	records.Store
	first func()
}

func (o *overtaken) Write(ctx context.Context, changes ...records.Change) error {
	if first := o.first; first != nil {
		o.first = nil
		first()
	}
	return o.Store.Write(ctx, changes...)
}

func TestChangesAtTwoOriginsAtOnceBothHold(t *testing.T) {
	db := newStore(t, "")
	other, store := start(t, on(db)), &overtaken{Store: db}
	r := start(t, on(store))
	var first api.Subscriber
	store.first = func() { first = other.put("ann", `{"suspended": true}`) }
	if s := r.put("ann", `{"streams": 2}`); !s.Suspended || s.Streams != 2 || s.Password != "" || !r.logsIn("ann", first.Password) {
		t.Errorf("%+v", s)
	}
	abandoned, giveUp := context.WithCancel(t.Context())
	giveUp()
	if _, err := r.Accounts.Remove(abandoned, "ann", ""); err == nil || !r.logsIn("ann", first.Password) {
		t.Error("a request that was given up has changed something:", err)
	}
}

// BenchmarkAMillion reports what 1,000,000 subscribers cost an origin.
func BenchmarkAMillion(b *testing.B) {
	const n = 1_000_000
	timed := func(unit string, f func()) {
		began := time.Now()
		f()
		b.ReportMetric(time.Since(began).Seconds(), unit)
	}
	file := []byte("name,password,expires,streams,external_id\n")
	for i := range n {
		file = fmt.Appendf(file, "customer%d,%s,2030-01-31,2,%d\n", i*7919%n, subscriber.NewPassword(), i)
	}
	name := filepath.Join(b.TempDir(), "records.db")
	db := newStore(b, name)
	timed("s/import", func() {
		_, err := New(Options{Records: db, Secret: secret}).Bulk.Import(b.Context(), file, ImportOptions{})
		check(b, err)
	})
	check(b, db.Close())
	var r running
	timed("s/open", func() { db = newStore(b, name) })
	timed("s/load", func() { r = start(b, on(db)); check(b, r.replica.ready(b.Context())) })
	var m runtime.MemStats
	file = nil
	runtime.GC()
	runtime.ReadMemStats(&m)
	b.ReportMetric(float64(m.HeapAlloc)/1e6, "MB")
	timed("s/change", func() { r.put("customer17", `{"suspended": true}`) })
	for unit, q := range map[string]Query{"s/page": {Offset: n / 2, Limit: 100}, "s/search": {Words: []string{"99999"}, Limit: 100}} {
		timed(unit, func() { _, err := r.Accounts.List(b.Context(), q); check(b, err) })
	}
	timed("s/feed", func() {
		check(b, subscriber.Fetch(b.Context(), r.Feed.Before(nil), r.replica.keys, "", func(*subscriber.Change) error { return nil }))
	})
}

// /-/ready needs no token, so only the log says whose record is damaged.
func TestAWarningNamesNoSubscriber(t *testing.T) {
	store := newStore(t, "")
	check(t, store.Write(t.Context(), records.Change{Kind: subscriberKind, Key: "carol", Value: []byte(`"damaged"`)}))
	var log strings.Builder
	r := start(t, on(store), func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	r.put("ann", "{}") // it waits for the records
	warnings := fmt.Sprint(r.Warnings())
	if !strings.Contains(warnings, "1 subscribers or packages cannot be read") || strings.Contains(warnings, "carol") || !strings.Contains(log.String(), "subscriber carol") {
		t.Errorf("the warnings are %s, and the log is %s", warnings, &log)
	}
}
