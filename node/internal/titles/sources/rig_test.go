package sources

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/encoder/added"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/node/titles/channels"
	"weir/origin"
	"weir/origin/catalog"
)

// A tester is a test, a benchmark or a run of a property.
type tester interface {
	Helper()
	Fatalf(format string, args ...any)
	Cleanup(func())
	Context() context.Context
}

// A rig is the parts of an origin that sources change. Nothing runs, so no input is opened.
type rig struct {
	*Service
	t          tester
	config     *config.Origin
	db         *countingStore
	lineup     *channels.Lineup
	transcoder *channels.Transcoder
	addresses  map[string][]netip.Addr // by host
	log        strings.Builder
}

type countingStore struct {
	records.Store
	writes int
	mixed  bool   // some write had the keys of a kind out of order
	before func() // is called once, before the next write
}

func (s *countingStore) Write(ctx context.Context, changes ...records.Change) error {
	s.writes++
	for i := 1; i < len(changes); i++ {
		a, b := changes[i-1], changes[i]
		s.mixed = s.mixed || a.Kind == b.Kind && a.Key > b.Key && !strings.HasPrefix(a.Key, b.Key+"/") // a source follows its members
	}
	if before := s.before; before != nil {
		s.before = nil
		before()
	}
	return s.Store.Write(ctx, changes...)
}

func newRig(t tester) *rig {
	r := &rig{t: t, config: config.DefaultOrigin()}
	db, err := records.Open(records.Options{})
	r.ok(err)
	r.db = &countingStore{Store: db}
	log := slog.New(slog.NewTextHandler(&r.log, nil))
	l := &channels.Lineup{Config: func() *config.Origin { return r.config }}
	l.Added, err = added.Open(added.Options{Records: r.db, Log: log})
	r.ok(err)
	l.Origin, err = origin.New(origin.Options{OpenIngest: true})
	r.ok(err)
	contents := &catalog.Contents{}
	l.Catalog, err = catalog.New(catalog.Options{Records: r.db, Contents: func() *catalog.Contents { return contents },
		Cut:       func(context.Context, string, string, time.Time, time.Time) error { return nil },
		Published: func(string) (time.Time, bool) { return time.Time{}, false }})
	r.ok(err)
	t.Cleanup(func() { _, _ = l.Origin.Close(), db.Close() })
	r.lineup = l
	r.transcoder, err = channels.NewTranscoder(log, prometheus.NewRegistry(), l)
	r.ok(err)
	r.restart()
	return r
}

// restart replaces the service with one that knows only the records.
func (r *rig) restart() {
	store, err := Open(r.t.Context(), r.db)
	r.ok(err)
	r.Service = New(Options{Store: store, Lineup: r.lineup, Log: slog.New(slog.NewTextHandler(&r.log, nil)),
		Begin:       func() (*channels.Import, error) { return r.transcoder.NewImport(nil) },
		Sync:        func(context.Context) error { return nil },
		Lookup:      func(_ context.Context, host string) ([]netip.Addr, error) { return r.addresses[host], nil },
		CheckMemory: func(int64, string, string) error { return nil },
		Leads:       func() bool { return true },
		Sells:       func(group string) bool { return group == "Sold" },
		PackagesBy: func(_ string, groups []string) []string { // each of these groups has a package of its name
			return slices.DeleteFunc([]string{"Basic", "Sold"}, func(name string) bool { return !slices.Contains(groups, name) })
		}})
}

func (r *rig) ok(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("%v", err)
	}
}

func (r *rig) is(got any, want string) {
	r.t.Helper()
	if fmt.Sprint(got) != want {
		r.t.Fatalf("got  %v\nwant %s", got, want)
	}
}

// results returns what became of each channel, or the error.
func results(out api.Import, err error) string {
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, x := range out.Entries {
		all = append(all, strings.TrimSpace(x.Result+" "+x.Channel))
	}
	return strings.Join(all, ", ")
}

// m3u returns a list of entries that are written as "TITLE URL ATTRIBUTES", without http://.
func m3u(entries ...string) string {
	var text strings.Builder
	for _, e := range entries {
		f := strings.Fields(e)
		fmt.Fprintf(&text, "#EXTINF:-1 %s,%s\nhttp://%s\n", strings.Join(f[2:], " "), f[0], f[1])
	}
	return text.String()
}

func numbered(n int) (entries []string) {
	for i := 1; i <= n; i++ {
		entries = append(entries, fmt.Sprintf(`C%d h/live/me/hunter2/%[1]d.ts tvg-id="c%[1]d" tvg-logo="http://h/%[1]d.png" group-title="G%d"`, i, i%20))
	}
	return entries
}

func (r *rig) send(request api.ImportRequest, entries ...string) string {
	request.List = base64.StdEncoding.EncodeToString([]byte(m3u(entries...)))
	return results(r.Import(r.t.Context(), &request))
}

func (r *rig) file(entries ...string) string {
	return r.send(api.ImportRequest{From: "list.m3u"}, entries...)
}

func (r *rig) define(channel, settings string) {
	r.t.Helper()
	r.ok(r.transcoder.Define(channel, []byte(settings)))
}

func (r *rig) inputs(channel string) []string { return r.lineup.Settings(channel).Input }

func (r *rig) listing(channel string) catalog.Listing { return r.lineup.Catalog.Edited(channel) }

// A partner serves the list of the source "partner".
type partner struct {
	list     atomic.Value
	requests atomic.Int64
}

func (r *rig) addPartner(t testing.TB, list string) *partner {
	p := &partner{}
	p.list.Store(list)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		p.requests.Add(1)
		fmt.Fprint(w, p.list.Load())
	}))
	t.Cleanup(server.Close)
	_, err := r.Import(t.Context(), &api.ImportRequest{Source: "partner", URL: server.URL + "/hunter2/list.m3u"})
	r.ok(err)
	return p
}

func (r *rig) refresh() string {
	return results(r.Refresh(r.t.Context(), "partner", api.RefreshRequest{}))
}
