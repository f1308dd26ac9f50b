package access

import (
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"weir/internal/base/problem"
	"weir/internal/transport/web"
	"weir/token"
)

// A viewer behind a proxy that is not trusted is in no country: the proxy's address is not theirs, and anybody can write the
// one in a header.
var (
	errUnlocated = errors.New("your country is not known, since the request has passed a proxy that is not in clients.trusted_proxies, or does not name you")

	errTerritoryByProxy = &web.Error{Status: http.StatusForbidden, Reason: ErrTerritory.Reason, Err: errUnlocated}
	errCountryByProxy   = &web.Error{Status: http.StatusForbidden, Reason: token.Reason(token.ErrCountry), Err: errUnlocated}
)

// hidesViewer reports whether the address of a request is that of a proxy, at an edge that knows countries.
func (a *Control) hidesViewer(req *web.Request) bool {
	return a.knowsCountries() && ShowsProxy(req) && !a.opts.Clients.Traces(req.Remote.Addr(), &req.Header)
}

// errTerritory returns the refusal for a viewer who is not known to be in the right country.
func (q *Request) errTerritory() error {
	if q.Unlocated {
		return errTerritoryByProxy
	}
	return ErrTerritory
}

// NoteLogin notes whether a proxy keeps titles from the lists of a subscriber who has logged in by password.
func (a *Control) NoteLogin(req *web.Request, q *Request) {
	t := q.Grant
	t.set(barred, a.rights().Bars(""))
	a.noteLocation(req, q, &t, nil)
}

// noteLocation notes whether a proxy has kept something from a viewer, whose request got t or was refused.
func (a *Control) noteLocation(req *web.Request, q *Request, t *Grant, refused error) {
	if !q.Unlocated {
		if refused == nil {
			a.proxies.located(q.Time())
		}
		return
	}
	listsLess := refused == nil && q.Browses && (t.has(barred) || t.Account != nil && t.Account.HasCountries())
	if !listsLess && !errors.Is(refused, errUnlocated) {
		return
	}
	var customer uint64
	if !t.has(anonymous) {
		customer = xxhash.Sum64String(strings.ToLower(q.link) + q.Token)
	}
	proxy := a.Client(req)
	a.proxies.unlocated(proxy, customer, q.Time())
	if ok, before := a.quiet.Allow("proxy", time.Minute); ok {
		a.opts.Log.Warn("a viewer behind a proxy that is not in clients.trusted_proxies gets nothing that is limited to countries",
			"remote", proxy, "suppressed", before)
	}
}

// Anybody can send the header of a proxy. So the operator is warned only by what a stranger cannot bring about on an edge that
// has viewers: that no other viewer arrives, or that several customers come through one proxy.
const (
	proxyRemembered = 10 * time.Minute
	aloneAfter      = 10 * time.Second // without another viewer
	minAnonymous    = 10               // requests without a token or a subscription that count as one with
	minCustomers    = 3
	maxProxies      = 256
)

// untrustedProxies remembers the proxies whose viewers were in no country.
type untrustedProxies struct {
	lastLocated atomic.Int64 // when another viewer was last admitted, in Unix seconds

	mu  sync.Mutex // guards all
	all map[netip.Addr]*untrustedProxy
}

type untrustedProxy struct {
	last      time.Time
	located   int64    // lastLocated at that time
	weight    int      // of its requests since then
	customers []uint64 // up to minCustomers
}

func (u *untrustedProxies) located(now time.Time) {
	if u.lastLocated.Load() < now.Unix() { // all cores read it, so it is written once a second
		u.lastLocated.Store(now.Unix())
	}
}

// unlocated notes a request through a proxy. A customer of 0 is none.
func (u *untrustedProxies) unlocated(proxy netip.Addr, customer uint64, now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	p := u.all[proxy]
	if p == nil || now.Sub(p.last) > proxyRemembered {
		if len(u.all) >= maxProxies {
			for some := range u.all {
				delete(u.all, some)
				break
			}
		}
		p = &untrustedProxy{}
		u.all[proxy] = p
	}
	if located := u.lastLocated.Load(); located != p.located {
		p.located, p.weight = located, 0
	}
	p.last = now
	p.weight++
	if customer != 0 {
		p.weight += minAnonymous
		if len(p.customers) < minCustomers && !slices.Contains(p.customers, customer) {
			p.customers = append(p.customers, customer)
		}
	}
}

// Warnings says if a proxy that is not trusted keeps viewers from what is limited to countries.
func (a *Control) Warnings() problem.List {
	u, now := &a.proxies, time.Now()
	located := u.lastLocated.Load()
	isAlone := now.Sub(time.Unix(located, 0)) > aloneAfter
	var named []netip.Addr
	u.mu.Lock()
	for address, p := range u.all {
		isTrustedNow := p.located != located && a.opts.Clients != nil && a.opts.Clients.Proxied(address)
		isOnlyWay := isAlone && p.located == located && p.weight >= minAnonymous
		if now.Sub(p.last) <= proxyRemembered && !isTrustedNow && (isOnlyWay || len(p.customers) >= minCustomers) {
			named = append(named, address)
		}
	}
	u.mu.Unlock()
	if named == nil {
		return nil
	}
	slices.SortFunc(named, netip.Addr.Compare)
	return problem.List{problem.Newf(problem.ProxyUntrusted, "", "viewers behind a proxy get nothing that is limited to countries: "+
		"if the proxy at %v is yours, list it in clients.trusted_proxies, and have it send X-Forwarded-For", named[:min(len(named), 3)])}
}
