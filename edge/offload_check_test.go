package edge

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cdn"
	"weir/internal/protocol/api"
)

// failedTests returns the problems of the tests that a check has failed.
func failedTests(t *testing.T, r *offloadRig, what api.CDNCheckRequest) (problems []string) {
	t.Helper()
	result, err := r.cdns.Check(t.Context(), what)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range result.Tests {
		if !test.Passed {
			problems = append(problems, test.Problem)
		}
	}
	want(t, "passed", result.Passed, problems == nil)
	return problems
}

// The operator reads which setting is wrong, and viewers stay on the edge meanwhile.
func TestTheCheckNamesTheSettingThatIsWrong(t *testing.T) {
	for advice, fault := range map[string]cdnFaults{
		"cannot be reached":             {down: true},
		"no response within":            {silent: true},
		"check kind, key and key_id":    {key: strings.Repeat("x", 32)},
		"sends no pull key":             {pullKey: "none"},
		"another pull key":              {pullKey: "that of another service"},
		"only the path in its cache":    {keysByQuery: true},
		"without a signature":           {lenient: "all"},
		"forged signature":              {lenient: "signature"},
		"expired signature":             {lenient: "expiry"},
		"one rendition opens another":   {lenient: "path"},
		"set its minimum TTL to 0":      {minTTL: time.Second},
		"set its error caching to 0 or": {errorTTL: 10 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newOffloadRig(t, Options{}, cdn.Options{})
			r.a.set(fault)
			r.use(provider("a", cdn.Always))
			if problems := failedTests(t, r, api.CDNCheckRequest{CDN: "a"}); len(problems) != 1 || !strings.Contains(problems[0], advice) {
				t.Errorf("%+v: %q, want %q", fault, problems, advice)
			}
			if warnings := fmt.Sprint(r.cdns.Warnings()); !strings.Contains(warnings, advice) || r.cdns.List()[0].State != api.CDNFailed {
				t.Errorf("%+v: %s", fault, warnings)
			}
			want(t, "a viewer", r.tune(r.ann+newsIndex, 1).source(), "edge")
			want(t, "it may pull media", r.pullStatus("/live/news/hd/e-7.m4s") == 200, fault.lenient == "")
			r.a.set(cdnFaults{errorTTL: time.Second})
			want(t, "after the repair", failedTests(t, r, api.CDNCheckRequest{CDN: "a"}), "[]")
			want(t, "a viewer", r.tune(r.ann+newsIndex, 2).source(), "a")
		})
	}
}

// Somebody switches the check of signatures off, which no probe notices.
func TestACDNIsCheckedAgainWhileItHasViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newOffloadRig(t, Options{}, cdn.Options{})
		r.use(provider("a", cdn.Always))
		v := r.tune(r.ann+newsIndex, 1, fromPage...)
		r.a.set(cdnFaults{lenient: "all"})
		want(t, "sources", v.watch(11*time.Minute), "[a edge]")
		want(t, "failures", counted(r.Edge, "weir_cdn_failures_total", "check"), 1)
	})
}

func TestTheCheckServesACDNInFrontOfAWholeEdge(t *testing.T) {
	for advice, fault := range map[string]cdnFaults{
		"":                                {keysByQuery: true},
		"set its minimum TTL to 0":        {keysByQuery: true, minTTL: time.Second},
		"leaves the query out of its":     {},
		"drops the query":                 {keysByQuery: true, drops: "query"},
		"drops or replaces User-Agent":    {keysByQuery: true, drops: "User-Agent"},
		"allow all HTTP methods":          {keysByQuery: true, getOnly: true},
		"set its error caching to 0 or 1": {keysByQuery: true, errorTTL: 10 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newOffloadRig(t, Options{}, cdn.Options{})
			fault.front = true
			r.a.set(fault)
			problems := failedTests(t, r, api.CDNCheckRequest{URL: "http://a.cdn/"})
			if len(problems) != min(len(advice), 1) || !strings.Contains(fmt.Sprint(problems), advice) {
				t.Errorf("%+v: %q, want %q", fault, problems, advice)
			}
		})
	}
}

// Behind such a CDN one subscriber would receive another's password.
func TestTheEdgeWarnsOfACDNThatSharesPrivateResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newOffloadRig(t, Options{}, cdn.Options{PublicURL: func() string { return "http://a.cdn" }})
		f := func(fault cdnFaults, warnings int) {
			t.Helper()
			fault.front = true
			r.a.set(fault)
			wait(time.Minute)
			want(t, "warnings", len(r.cdns.Warnings()), warnings)
			want(t, "the metric", counted(r.Edge, "weir_cdn_shares_private"), warnings)
		}
		f(cdnFaults{down: true}, 0)
		f(cdnFaults{minTTL: time.Second}, 1)
		f(cdnFaults{down: true}, 1)
		f(cdnFaults{}, 0)
	})
}
