package edge

import (
	"context"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/contentkey"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/protocol/rights"
	"weir/internal/protocol/streams"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
	"weir/token"
)

// atlas has a country for each of two addresses.
type atlas struct{}

const inDE, inFR, atSea = "192.0.2.1", "192.0.2.2", "192.0.2.3"

func (atlas) Loaded() bool { return true }

func (atlas) Lookup(a netip.Addr) string {
	switch a.As4()[3] {
	case 1:
		return "DE"
	case 2:
		return "FR"
	}
	return ""
}

// A licensor is an origin of weir whose directory has rights. Of its channels, news is for Germany, sport for the whole
// world, local is free in Germany, and promo free everywhere.
type licensor struct {
	web.Handler
	directory atomic.Pointer[directory.Directory]
	down      atomic.Bool
}

func newLicensor() *licensor {
	o := &licensor{}
	o.set(rights.Rules{"/live/news": {Countries: []string{"DE"}}, "/live/local": {Countries: []string{"DE"}, Free: true}, "/live/promo": {Free: true}})
	list := "#EXTM3U\n"
	for _, name := range []string{"news", "sport", "local", "promo"} {
		list += "#EXTINF:-1," + name + "\n" + catalogBase + "/live/" + name + "/index.m3u8\n"
	}
	catalogue := catalogOrigin(list)
	up := directory.NewServer(o.directory.Load).Before(web.HandlerFunc(func(ctx context.Context, req *web.Request) (resp *web.Response, _ error) {
		documents := lineuptest.Documents(`{"videos": [], "channels": [{"dir": "/live/news/", "id": 1}, {"dir": "/live/sport/", "id": 2},
				{"dir": "/live/local/", "id": 3}, {"dir": "/live/promo/", "id": 4}]}`)
		switch {
		case contentkey.Is(req.Path):
			resp = web.NewResponse(200, web.String(newsKey))
		case documents[req.Path] != "":
			resp = web.NewResponse(200, web.String(documents[req.Path]), "Weir-Catalog", "1", "Cache-Control", "max-age=60")
		case req.Path == "/catalog/index.json":
			resp = web.NewResponse(200, web.String("news sport local promo"), "Weir-Catalog", "1", "Cache-Control", "max-age=60")
		case strings.HasPrefix(req.Path, "/live/"):
			resp, _ = media(ctx, req)
		default:
			resp, _ = catalogue.answer(ctx, req)
		}
		resp.Header.Set(web.ExposeHeaders, web.ExposedHeaders)
		return resp, nil
	}))
	o.Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if o.down.Load() {
			return unreachable(ctx, req)
		}
		return up.Serve(ctx, req)
	})
	return o
}

func (o *licensor) set(rules rights.Rules) { o.directory.Store(&directory.Directory{Rights: &rules}) }

// following returns an edge that reads the directories of its origins.
func following(t *testing.T, o Options, origins ...web.Handler) *Edge {
	e := newEdge(t, o, origins...)
	readDirectories(t, e)
	synctest.Wait()
	return e
}

func readDirectories(t testing.TB, e *Edge) {
	var running sync.WaitGroup
	running.Go(func() { _ = e.RunProbes(t.Context()) })
	t.Cleanup(running.Wait)
}

func comingFrom(address, target string, fields ...string) *web.Request {
	req := newRequest("GET", target, fields...)
	req.Remote = netip.AddrPortFrom(netip.MustParseAddr(address), 1234)
	return req
}

// verdictOn returns why a request is refused, or whether a shared cache may store its response.
func verdictOn(t *testing.T, e *Edge, req *web.Request) string {
	t.Helper()
	switch g := ask(t, e, req); {
	case g.Status != 200:
		reason, _, _ := strings.Cut(g.text, ":")
		return reason
	case isShared(g):
		return "shared"
	}
	return "private"
}

// listedFor returns the channels that a list names.
func listedFor(t *testing.T, e *Edge, req *web.Request) string {
	t.Helper()
	g := ask(t, e, req)
	if g.Status != 200 || isShared(g) {
		return "no private list: " + g.text
	}
	var names []string
	for _, name := range []string{"news", "sport", "local", "promo"} {
		if strings.Contains(g.text, name) {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

func TestTerritoriesAndFreeTitlesHoldForEveryKindOfViewer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(t)
		r.batches <- (&subscriber.Change{Op: subscriber.Commit, Cursor: "0"}).Append(
			(&subscriber.Change{Op: subscriber.SetPackage, Package: subscriber.Package{Name: "french", All: true, Countries: []string{"FR"}}}).Append(nil))
		<-r.applied
		links := r.put(subscriber.Subscriber{Name: "ann"}, subscriber.Subscriber{Name: "bob", Suspended: true}, subscriber.Subscriber{Name: "cat", Packages: []string{"french"}})
		ann, suspended, french := links[0], links[1], links[2]
		src, sign := signer(t)
		all, sport, expired := "/t/"+sign(time.Hour, "/"), "/t/"+sign(time.Hour, "/live/sport/"), "/t/"+sign(-time.Hour, "/")
		closed := following(t, Options{Subscribers: r.Copy, Tokens: src, Countries: atlas{}}, newLicensor())
		public := following(t, Options{Countries: atlas{}, PublicKeys: true}, newLicensor())
		f := func(e *Edge, address, prefix, verdicts, list, index string) {
			t.Helper()
			for i, name := range []string{"news", "sport", "local", "promo"} {
				for _, file := range []string{"index.m3u8", "hd/1.m4s", "hd/1.m4s", keyName(0)} {
					want := strings.Fields(verdicts)[i]
					if want == "shared" && contentkey.Is("/"+file) {
						want = "private"
					}
					if got := verdictOn(t, e, comingFrom(address, prefix+"/live/"+name+"/"+file)); got != want {
						t.Errorf("%s/%s: %s, want %s", name, file, got, want)
					}
				}
			}
			for path, want := range map[string]string{"/playlist.m3u": list, "/lineup.json": list, "/catalog/index.json": index} {
				if got := listedFor(t, e, comingFrom(address, prefix+path)); !strings.HasPrefix(got, want) || !strings.HasPrefix(want, "no ") && got != want {
					t.Errorf("%s has %q, want %q", path, got, want)
				}
			}
		}
		const every, abroad, none = "news sport local promo", "sport promo", "no private list"
		f(public, inDE, "", "private shared private shared", every, every)
		f(public, inFR, "", "territory shared territory shared", abroad, abroad)
		f(public, atSea, "", "territory shared territory shared", abroad, abroad)
		f(closed, inDE, "", "token_missing token_missing private shared", "local promo", "local promo")
		f(closed, inFR, "", "token_missing token_missing territory shared", "promo", "promo")
		f(closed, inDE, all, "private private private private", every, every)
		f(closed, inFR, all, "territory private territory private", abroad, abroad)
		f(closed, inDE, sport, "token_path private private shared", "sport local promo", "sport local promo")
		f(closed, inDE, expired, "token_expired token_expired private shared", none, none)
		f(closed, inDE, ann, "private private private shared", every, every)
		f(closed, inFR, ann, "territory private territory shared", abroad, abroad)
		f(closed, inDE, suspended, "subscriber_suspended subscriber_suspended private shared", none, none)
		f(closed, inDE, french, "territory territory private shared", "local promo", "local promo")
		f(closed, inFR, french, "territory private territory private", abroad, abroad)

		for _, spelling := range []string{"/live/%6Eews/hd/1.m4s", "/live/sport/..;/news/hd/1.m4s", "/live%2Fnews/hd/1.m4s", "//live/news/hd/1.m4s", "/t/x/live/news/hd/1.m4s"} {
			req := comingFrom(inFR, "/")
			req.Path, req.Sent, _ = web.ParsePath(spelling)
			if got := verdictOn(t, public, req); got != "territory" && got != "bad_path" {
				t.Errorf("%s: %s", spelling, got)
			}
		}
		if n := counted(public, "weir_edge_refused_total", "territory"); n != 18 {
			t.Errorf("%v refusals are counted", n)
		}
	})
}

// An edge with one origin does not read its directory until it has a reason.
func TestTheFirstViewerOfANewEdgeMeetsTheRights(t *testing.T) {
	src, _ := signer(t)
	f := func(o Options, path, want string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			if got := verdictOn(t, following(t, o, newLicensor()), comingFrom(inFR, path)); got != want || time.Since(began) > time.Second/2 {
				t.Errorf("%s: %s after %v, want %s", path, got, time.Since(began), want)
			}
		})
	}
	f(Options{}, "/live/news/hd/1.m4s", "territory")
	f(Options{PublicKeys: true}, "/live/news/"+keyName(0), "territory")
	f(Options{}, "/live/sport/hd/1.m4s", "shared")
	f(Options{}, "/playlist.m3u", "private")
	f(Options{Tokens: src}, "/live/promo/hd/1.m4s", "shared")
	f(Options{Tokens: src}, "/live/sport/hd/1.m4s", "token_missing")
}

func TestRightsOutlastTheOriginsAndARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Countries: atlas{}, RightsFile: filepath.Join(t.TempDir(), "state", "rights.json")}
		first, older := newLicensor(), newLicensor()
		older.directory.Store(&directory.Directory{})
		e := following(t, o, first, older)
		is := func(want string) {
			t.Helper()
			time.Sleep(directory.MaxWait + 5*time.Second)
			if got := verdictOn(t, e, comingFrom(inFR, "/live/news/hd/1.m4s")); got != want {
				t.Errorf("%s, want %s", got, want)
			}
		}
		is("territory")
		first.down.Store(true)
		is("territory")
		e = following(t, o, first, older)
		is("territory")
		first.set(rights.Rules{})
		first.down.Store(false)
		is("shared")

		if w := following(t, Options{Subscribers: newRegister(t).Copy}, newLicensor()).Warnings().Texts(); !strings.Contains(strings.Join(w, ""), "tokens.countries_file") {
			t.Errorf("an edge without a database warns of %q", w)
		}
	})
}

// Only one origin has news limited, as by its config file. Both have sport limited, as by the API.
func TestAnOriginThatFailsLiftsNoLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, german := Options{Countries: atlas{}, RightsFile: filepath.Join(t.TempDir(), "rights.json")}, rights.Rule{Countries: []string{"DE"}}
		lax, strict := newLicensor(), newLicensor()
		lax.set(rights.Rules{"/live/sport": german})
		strict.set(rights.Rules{"/live/sport": german, "/live/news": german})
		e := following(t, o, lax, strict)
		are := func(news, sport string) {
			t.Helper()
			for name, want := range map[string]string{"news": news, "sport": sport} {
				if got := verdictOn(t, e, comingFrom(inFR, "/live/"+name+"/hd/1.m4s")); got != want {
					t.Errorf("%s: %s, want %s", name, got, want)
				}
			}
		}
		strict.down.Store(true)
		time.Sleep(5 * time.Minute)
		are("territory", "territory")
		e = following(t, o, lax, strict)
		are("territory", "territory")
		lax.set(rights.Rules{})
		time.Sleep(time.Second)
		are("territory", "shared")
		e = following(t, o, lax, web.HandlerFunc(func(ctx context.Context, _ *web.Request) (*web.Response, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}))
		are("territory", "shared")
	})
}

func TestTheRightsOfARemovedOriginEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lax := newLicensor()
		lax.set(rights.Rules{})
		var list atomic.Pointer[[]Origin]
		list.Store(new(originsOf(lax, newLicensor())))
		e := following(t, Options{Countries: atlas{}, Origins: func() []Origin { return *list.Load() }})
		for _, want := range []string{"territory", "shared"} {
			if got := verdictOn(t, e, comingFrom(inFR, "/live/news/hd/1.m4s")); got != want {
				t.Errorf("%s, want %s", got, want)
			}
			list.Store(new(originsOf(lax)))
			time.Sleep(2 * time.Second)
		}
	})
}

// An asset that was removed before its channel was limited is in no list, and the cache may still have it.
func TestALimitPurgesTheAssetsOfItsChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin, fetches := newLicensor(), 0
		e := following(t, Options{Countries: atlas{}}, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if !strings.HasPrefix(req.Path, "/vod/") {
				return origin.Serve(ctx, req)
			}
			fetches++
			return web.NewResponse(200, web.String("media"), "Cache-Control", "max-age=3600", "Cache-Tag", "weir-channel-sport"), nil
		}))
		for _, rule := range []rights.Rule{{}, {Free: true}, {Countries: []string{"DE"}}} {
			origin.set(rights.Rules{"/live/sport": rule})
			time.Sleep(time.Second)
			ask(t, e, comingFrom(inFR, "/vod/final/hd/1.m4s"))
		}
		if fetches != 2 {
			t.Errorf("the asset was fetched %d times", fetches)
		}
	})
}

func TestAnAppAbroadLearnsWhyItIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(t)
		r.batches <- (&subscriber.Change{Op: subscriber.Commit, Cursor: "0"}).Append(
			(&subscriber.Change{Op: subscriber.SetPackage, Package: subscriber.Package{Name: "sport", Channels: []string{"sport"}, Countries: []string{"DE"}}}).Append(nil))
		<-r.applied
		r.put(subscriber.Subscriber{Name: "ann"}, subscriber.Subscriber{Name: "bob", Packages: []string{"sport"}})
		e := following(t, Options{Subscribers: r.Copy, Countries: atlas{}, Xtream: func() *time.Location { return time.UTC }}, newLicensor())
		for path, want := range map[string]string{"/live/ann/pw/1.m3u8": "territory", "/live/bob/pw/2.ts": "territory",
			"/live/bob/pw/1.m3u8": "no_such_stream", "/live/ann/pw/9.m3u8": "no_such_stream"} {
			if got := verdictOn(t, e, comingFrom(inFR, path)); got != want {
				t.Errorf("%s: %s, want %s", path, got, want)
			}
		}
	})
}

func TestListsBelowAPrefixLeaveOutWhatIsBarred(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := following(t, Options{Countries: atlas{}}, newLicensor())
		setRoutes(t, e, Route{Name: "tv", Paths: []string{"/tv/"}, Strip: "/tv", Origins: originsOf(newLicensor())})
		time.Sleep(time.Second)
		for _, path := range []string{"/tv/playlist.m3u", "/tv/catalog/index.json"} {
			for address, want := range map[string]string{inDE: "news sport local promo", inFR: "sport promo"} {
				if got := listedFor(t, e, comingFrom(address, path)); got != want {
					t.Errorf("%s has %q for %s", path, got, address)
				}
			}
		}
	})
}

// The viewers' page lists what a token's paths open, and has to know what else plays.
func TestTheIndexTellsTheHolderOfATokenWhatIsFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		e := following(t, Options{Tokens: src, Countries: atlas{}}, newLicensor())
		if g := ask(t, e, comingFrom(inDE, "/t/"+sign(time.Hour, "/live/sport/")+"/catalog/index.json")); strings.Count(g.text, `"free":true`) != 2 {
			t.Error(g.text)
		}
	})
}

func TestARunningResponseFollowsTheRightsOfItsTitle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, origin, plays := newRegister(t), newLicensor(), streams.NewPlays(100, 1)
		e := following(t, Options{Subscribers: r.Copy, Plays: plays, Countries: atlas{}}, origin)
		origin.set(rights.Rules{"/live/news": {Free: true}, "/live/promo": {Free: true}})
		time.Sleep(time.Second)
		ann := r.put(subscriber.Subscriber{Name: "ann", Streams: 1, MaxHeight: 360})[0]
		open := func(path string) *watch {
			var q parsedRequest
			req := comingFrom(inFR, path+"/index.ts")
			if err := admit(t.Context(), e.router.defaultRoute.access, req, &q); err != nil {
				t.Fatal(err)
			}
			w := e.router.defaultRoute.viewers.progressive.watcher.watch(t.Context(), req, &q)
			t.Cleanup(w.Close)
			return w
		}
		paid, free, guest := open(ann+"/live/sport"), open(ann+"/live/news"), open("/live/promo")
		endBy := func(want string) {
			t.Helper()
			judging(plays, streams.NewJudge(100), 20, func() { paid.Progress(); free.Progress(); guest.Progress() })
			var got []string
			for _, w := range []*watch{paid, free, guest} {
				got = append(got, web.ReasonOf(context.Cause(w.Context())))
			}
			if strings.Join(got, ",") != want {
				t.Errorf("the responses have ended by %q, want %q", got, want)
			}
		}
		endBy(",,") // a free title takes no stream
		origin.set(rights.Rules{"/live/news": {Free: true}, "/live/sport": {Countries: []string{"DE"}}})
		endBy("territory,," + token.Reason(token.ErrMissing))
	})
}

func TestRightsCostAHitNoAllocation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(t)
		ann := r.put(subscriber.Subscriber{Name: "ann"})[0]
		allocations := func(origin web.Handler, path string) float64 {
			e, req := following(t, Options{Subscribers: r.Copy, Countries: atlas{}}, origin), comingFrom(inDE, path)
			size := int64(len(ask(t, e, req).text))
			return testing.AllocsPerRun(100, func() { hit(t, e, req, size) })
		}
		usual := allocations(&fake{answer: media}, ann+"/live/news/hd/1.m4s")
		for _, path := range []string{ann + "/live/news/hd/1.m4s", ann + "/live/local/hd/1.m4s", "/live/local/hd/1.m4s"} {
			if n := allocations(newLicensor(), path); n > usual {
				t.Errorf("%s: %v allocations, and %v without rights", path, n, usual)
			}
		}
	})
}
