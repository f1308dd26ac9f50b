package policy

import (
	"context"
	"maps"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/media"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// A library has the series of each video.
type library map[string]string

func (library) SeriesName(title string) string { return strings.ToLower(title) }

func (l library) SeriesOf(video string) (string, bool) {
	series, ok := l[video]
	return series, ok
}

func unchanged() uint64 { return 0 }

// changing is the revision of what may change at any time.
func changing() uint64 { return uint64(time.Now().UnixNano()) }

func newPolicy(t *testing.T, known func() bool) *Policy {
	db, err := records.Open(records.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	parts := map[string][]string{"/vod/bulletin": {"/live/news"}, "/live/cinema": {"/vod/sintel", "/vod/bulletin"}, "/live/a": {"/live/b"}, "/live/b": {"/live/a"}}
	p, err := New(Options{Records: db, Known: known, Parts: func(title string) []string { return parts[title] },
		Composed: func() []string { return []string{"/vod/bulletin", "/live/cinema", "/live/a"} },
		Library:  func() Library { return library{"sintel": "", "bulletin": "", "pilot": "dragons"} },
		Episodes: func(string) []string { return []string{"pilot"} }, PartsRevision: unchanged, LibraryRevision: unchanged})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestWhichSettingDecides(t *testing.T) {
	const cbcs, cenc, aes, none = media.CBCS, media.CENC, media.AES128, media.Clear
	for name, c := range map[string]struct{ own, other, api, want Rules }{
		"nothing": {},
		"a channel protects its asset, and the schedule of that": {api: Rules{"/live/news": cenc},
			want: Rules{"/live/news": cenc, "/vod/bulletin": cenc, "/live/cinema": cenc}},
		"none does not disclose a part": {api: Rules{"/vod/sintel": aes, "/live/cinema": none}, want: Rules{"/vod/sintel": aes, "/live/cinema": aes}},
		"the strongest part wins, unless the title names a scheme": {api: Rules{"/vod/sintel": cenc, "/live/news": cbcs, "/vod/bulletin": aes},
			want: Rules{"/vod/sintel": cenc, "/live/news": cbcs, "/vod/bulletin": aes, "/live/cinema": cenc}},
		"all, with exceptions":            {api: Rules{All: cbcs, "/vod/sintel": none}, want: Rules{Channel: cbcs, Video: cbcs, "/vod/sintel": none}},
		"all does not weaken a file":      {own: Rules{Video: cbcs}, api: Rules{All: none}, want: Rules{Video: cbcs, "/live/cinema": cbcs}},
		"a file wins over an earlier API": {own: Rules{"/live/b": cenc}, api: Rules{"/live/b": none}, want: Rules{"/live/a": cenc, "/live/b": cenc}},
		"the stronger file wins":          {own: Rules{"/live/x": aes, "/live/y": none}, other: Rules{"/live/x": cenc, "/live/y": aes}, want: Rules{"/live/x": cenc, "/live/y": aes}},
		"a series":                        {api: Rules{Series + "Dragons": cenc}, want: Rules{"/vod/pilot": cenc}},
		"a free episode":                  {api: Rules{Series + "Dragons": cenc, "/vod/pilot": none}},
	} {
		p, ctx := newPolicy(t, func() bool { return true }), t.Context()
		for subject, scheme := range c.api {
			if err := p.Set(ctx, subject, "0", &scheme); err != nil {
				t.Fatal(err)
			}
		}
		p.Configure(c.own)
		p.Learn(c.other)
		if got, err := p.Titles(ctx); err != nil || !maps.Equal(*got, c.want) {
			t.Errorf("%s: %v, %v; want %v", name, got, err, c.want)
		}
		for _, title := range []string{"/live/news", "/live/cinema", "/live/a", "/vod/sintel", "/vod/bulletin", "/vod/pilot"} {
			if got, err := p.Scheme(ctx, title); err != nil || got != c.want.Of(title) {
				t.Errorf("%s: %s has %q, %v", name, title, got, err)
			}
		}
		if got, _ := p.Scheme(ctx, "/vod/removed"); c.api[Series+"Dragons"] != none && got != cenc {
			t.Errorf("%s: what may have been an episode has %q", name, got)
		}
	}
}

// A viewer waits while the origin may have missed a change, and then receives an error rather than clear media.
func TestNoTitleIsClearBeforeTheOthersAreHeard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		heard := time.Now().Add(patience + time.Second)
		p := newPolicy(t, func() bool { return !time.Now().Before(heard) })
		p.Configure(Rules{"/vod/sintel": media.CBCS})
		if _, err := p.Scheme(t.Context(), "/live/news"); web.StatusOf(err) != http.StatusServiceUnavailable {
			t.Errorf("at first: %v", err)
		}
		if _, err := p.Scheme(t.Context(), "/live/news"); err == nil || time.Until(heard) != time.Second {
			t.Errorf("the next request keeps its edge from another origin until %v before they are heard: %v", time.Until(heard), err)
		}
		heard = time.Now().Add(time.Second)
		p = newPolicy(t, p.o.Known)
		p.Configure(Rules{"/vod/sintel": media.CBCS})
		if _, err := p.Scheme(t.Context(), "/live/news"); err != nil || !time.Now().Equal(heard) {
			t.Errorf("%v after they were heard: %v", time.Since(heard), err)
		}
	})
}

func TestAnOriginThatEncryptsNothingDoesNotWaitForTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := newPolicy(t, func() bool { return false }), time.Now()
		if scheme, err := p.Scheme(t.Context(), "/vod/sintel"); scheme != media.Clear || err != nil || time.Since(began) > 0 {
			t.Errorf("%q, %v after %v", scheme, err, time.Since(began))
		}
	})
}

// The API's lists mark titles by the last settings while the store cannot be read.
func TestVerdictsOutlastTheStore(t *testing.T) {
	p := newPolicy(t, func() bool { return true })
	p.Configure(Rules{"/live/news": media.CBCS})
	if err := p.o.Records.Write(t.Context(), records.Change{Kind: kind, Key: All, Value: []byte(`{"scheme":"cenc"}`)}); err != nil {
		t.Fatal(err)
	}
	p.o.Records.(*records.DB).Close()
	if verdict, err := p.Verdicts(t.Context()); err == nil || verdict("/live/news").Scheme != media.CBCS {
		t.Error(verdict("/live/news"), err)
	}
}

// Nothing that the other origin sends takes the encryption from a title.
func FuzzPull(f *testing.F) {
	f.Add([]byte(`{"/live/news": "", "/live/": "later", "": "cenc"}`))
	f.Add([]byte(`null`))
	f.Fuzz(func(t *testing.T, text []byte) {
		p := newPolicy(t, func() bool { return true })
		p.Configure(Rules{"/live/news": media.AES128})
		s := NewShared(p)
		err := s.Pull(t.Context(), web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			return web.NewResponse(http.StatusOK, web.Bytes(text)), nil
		}))
		if titles, _ := p.Titles(t.Context()); titles.Of("/live/news") == media.Clear {
			t.Error(titles, err)
		}
	})
}

// A service with thousands of recordings must not judge each of them every second, and must not miss a new one.
func TestTitlesAreListedOnlyAfterAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPolicy(t, func() bool { return true })
		var parts, episodes uint64
		lists, composed := 0, p.o.Composed
		p.o.PartsRevision, p.o.LibraryRevision = func() uint64 { return parts }, func() uint64 { return episodes }
		p.o.Composed = func() []string {
			lists++
			return composed()
		}
		f := func(want int, change func()) {
			t.Helper()
			lists = 0
			change()
			for range 3 {
				time.Sleep(keep)
				_, err := p.Titles(t.Context())
				must(t, err)
			}
			if lists != want {
				t.Errorf("all titles were listed %d times, want %d", lists, want)
			}
		}
		f(1, func() { must(t, p.Set(t.Context(), "/live/news", "", new(media.CBCS))) })
		f(0, func() { episodes++ })
		f(1, func() { parts++ })
		f(1, func() { must(t, p.Set(t.Context(), Series+"Dragons", "", new(media.CBCS))) })
		f(1, func() { episodes++ })
	})
}

// The trial of one title reaches the schedule that airs its recording, and judges no other channel.
func TestTheTrialOfOneTitleHasOnlyWhatItMayConcern(t *testing.T) {
	p := newPolicy(t, func() bool { return true })
	must(t, p.Set(t.Context(), "/live/other", "", new(media.CENC)))
	var got Trial
	p.o.Allow = func(_ context.Context, t Trial) error {
		got = t
		return nil
	}
	must(t, p.Change(t.Context(), "/live/news", "", new(media.CBCS)))
	if want := (Rules{"/live/news": media.CBCS, "/live/cinema": media.CBCS}); len(got.Before) > 0 || !maps.Equal(got.After, want) {
		t.Errorf("the trial is %+v", got)
	}
}
