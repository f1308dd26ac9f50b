package cdn

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

// warnFrom is the percentage of a monthly limit from which the edge warns.
const warnFrom = 80

// List returns the CDNs as this edge knows them, without their viewers and bytes.
func (s *Set) List() []api.CDN {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := []api.CDN{}
	for _, e := range s.entries {
		all = append(all, api.CDN{Name: e.Name, Kind: e.Kind, URL: e.Site, Use: e.Use, Countries: e.Countries,
			State: e.state(), Problem: cmp.Or(e.trouble(), s.limitWarning(e)).Text, MonthlyLimit: e.MonthlyLimit})
	}
	return all
}

func (e *entry) state() string {
	switch {
	case e.Use == Off:
		return api.CDNOff
	case e.serving != nil:
		return api.CDNReady
	case e.problem != "":
		return api.CDNFailed
	}
	return api.CDNChecking
}

// trouble says what is wrong with a CDN, and what that means for viewers.
func (e *entry) trouble() problem.Problem {
	switch {
	case e.Use == Off:
		return problem.Problem{}
	case e.leaks:
		return problem.New(problem.CDNLeaks, "", "it gets no viewers, and its pull key opens no segments, since "+e.problem)
	case e.serving == nil && e.problem != "":
		return problem.New(problem.CDNFailing, "", "it gets no viewers, since "+e.problem)
	case e.serving != nil && e.serving.fingerprint != e.fingerprint() && e.problem != "":
		return problem.New(problem.CDNSettingsNotApplied, "", "it keeps its former settings, since with the new ones "+e.problem)
	case e.serving != nil && e.warning != "":
		return problem.New(problem.CDNDoubtful, "", e.warning)
	}
	return problem.Problem{}
}

// limitWarning needs s.mu.
func (s *Set) limitWarning(e *entry) problem.Problem {
	if e.MonthlyLimit == 0 || e.Use == Off {
		return problem.Problem{}
	}
	percent := int(100 * float64(s.totals[e.Name].Month) / float64(e.MonthlyLimit))
	switch {
	case !s.isSpent(e) && percent >= warnFrom:
		return problem.Newf(problem.CDNLimitClose, "", "it has sent about %d %% of its monthly_limit", percent)
	case !s.isSpent(e):
		return problem.Problem{}
	case e.Use == Always:
		return problem.New(problem.CDNLimitReached, "", "it has reached its monthly_limit, and keeps its viewers because its use is always")
	}
	return problem.New(problem.CDNLimitReached, "", "it has reached its monthly_limit, and takes no overflow until next month: raise that limit, or add edges")
}

// Warnings says what is wrong with the CDNs.
func (s *Set) Warnings() (all problem.List) {
	if site := s.front.sharing.Load(); site != nil {
		all = append(all, problem.Newf(problem.CDNSharesPrivate, *site,
			"the CDN at %s can give a subscriber's password to others, since %s; weir cdn check %[1]s tests it", *site, sharesPrivate))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		for _, p := range (problem.List{e.trouble(), s.limitWarning(e)}) {
			if p.Code != "" {
				all = append(all, p.Within(e.Name, "CDN "+e.Name))
			}
		}
	}
	return all
}

// Check checks a CDN for an operator. One that passes gets viewers at once.
func (s *Set) Check(ctx context.Context, r api.CDNCheckRequest) (api.CDNCheck, error) {
	site := strings.TrimSuffix(strings.TrimSpace(cmp.Or(r.URL, s.publicURL())), "/")
	s.mu.Lock()
	i := slices.IndexFunc(s.entries, func(e *entry) bool { return e.Name == r.CDN || r.CDN == "" && strings.EqualFold(e.Site, site) })
	var e *entry
	if i >= 0 {
		e = s.entries[i]
	}
	s.mu.Unlock()
	switch u, err := url.Parse(site); {
	case r.CDN != "" && r.URL != "":
		return api.CDNCheck{}, api.BadRequest("give cdn or url, and not both")
	case e != nil:
		result := s.check(ctx, e, false)
		if !result.Passed {
			loop.Wake(e.recheck)
		}
		return result, nil
	case r.CDN != "":
		return api.CDNCheck{}, api.Errorf(http.StatusNotFound, "no_such_cdn", "this edge has no CDN %.80q in cdn.providers", r.CDN)
	case site == "":
		return api.CDNCheck{}, api.BadRequest("there is nothing to check: name a CDN or a URL, or set public_url")
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || strings.ContainsAny(site, "?#"):
		return api.CDNCheck{}, api.Invalid("url", "give the URL at which viewers reach the service, as in https://tv.example.com")
	}
	return s.checkFront(ctx, site), nil
}
