package access

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"strings"

	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/rights"
	"weir/internal/transport/web"
	"weir/token"
)

// Rights knows where the origins' titles may be watched, and which are free to all.
type Rights interface {
	// Rights returns them as the edge knows them now.
	Rights() *rights.Table
	// MayLearnRights reports whether the edge does not know them yet, and LearnRights may change that.
	MayLearnRights() bool
	// LearnRights asks the origins, and waits briefly.
	LearnRights(context.Context)
}

// Countries knows in which country an address is.
type Countries interface {
	// Lookup returns a code of ISO 3166-1, or "" if the country is not known.
	Lookup(netip.Addr) string
	// Loaded reports whether there is a database of addresses.
	Loaded() bool
}

// ErrTerritory refuses a viewer outside the countries of a title, or of the packages by which they have it.
var ErrTerritory = &web.Error{Status: http.StatusForbidden, Reason: "territory", Err: errors.New("this is not available in the country of your address")}

func (a *Control) rights() *rights.Table {
	if a.opts.Rights == nil {
		return nil
	}
	return a.opts.Rights.Rights()
}

func (a *Control) knowsCountries() bool { return a.opts.Countries != nil && a.opts.Countries.Loaded() }

func (a *Control) countryOf(q *Request, client netip.Addr) string {
	if a.opts.Countries == nil || q.Unlocated {
		return ""
	}
	return a.opts.Countries.Lookup(client)
}

// titlePath returns a path as the origins have it.
func (a *Control) titlePath(path string) string { return strings.TrimPrefix(path, a.opts.Strip) }

// grant checks the viewer's token or link, and the rights of the title. It sets q.Grant if they allow the request.
func (a *Control) grant(req *web.Request, q *Request) (err error) {
	var t Grant
	table := a.rights()
	if table == nil {
		t, err = a.verifyToken(req, q)
	} else {
		t, err = a.verifyWithRights(table, req, q)
	}
	if a.knowsCountries() {
		a.noteLocation(req, q, &t, err)
	}
	switch {
	case err == nil:
		q.Grant = t
	case table == nil && a.mayBeFree(q):
		return unknownRightsError{err}
	}
	return err
}

// verifyWithRights is verifyToken for an edge that has rights of titles.
func (a *Control) verifyWithRights(table *rights.Table, req *web.Request, q *Request) (Grant, error) {
	if !q.hasCredentials() && a.isClosed() && a.admitsGuest(table, q) { // the metrics count no missing token
		return a.applyRights(table, q, Grant{client: a.Client(req)}, token.ErrMissing)
	}
	t, err := a.verifyToken(req, q)
	if err != nil {
		t.client = a.Client(req)
	}
	return a.applyRights(table, q, t, err)
}

func (q *Request) hasCredentials() bool { return q.link != "" || q.Carrier != token.None }

// isClosed reports whether viewers need a token or a subscription.
func (a *Control) isClosed() bool {
	return a.opts.Tokens.Load() != nil || a.opts.Subscribers != nil && !a.opts.Public
}

// admitsGuest reports whether a request needs neither a token nor a subscription on a closed edge. A free title plays even
// with one that has expired. The catalogue does not, so that an app says what is wrong instead of listing less.
func (a *Control) admitsGuest(table *rights.Table, q *Request) bool {
	if q.Browses {
		return table != nil && table.Free > 0 && !q.hasCredentials()
	}
	return table.Of(a.titlePath(q.TokenPath())).Free
}

// applyRights returns what becomes of the verdict on a viewer's token or link by the rights of titles. It does not change q.
func (a *Control) applyRights(table *rights.Table, q *Request, t Grant, refused error) (Grant, error) {
	if refused != nil {
		if !a.admitsGuest(table, q) || refused == error(subscribers.ErrAge) {
			return t, refused
		}
		t = Grant{client: t.client, traits: anonymous | guest}
	}
	if q.Browses || q.ListsBelowPrefix {
		t.set(barred, table != nil && table.Limited > 0 && table.Bars(a.countryOf(q, t.client)))
		t.set(marksFree, table != nil && table.Free > 0 && t.Claims != nil && isReadByPlayer(q.Path))
		return t, nil
	}
	rule := table.Of(a.titlePath(q.TokenPath()))
	if rule.Countries != nil && !rule.Countries.Has(a.countryOf(q, t.client)) {
		return t, q.errTerritory()
	}
	t.set(free, rule.Free)
	return t, nil
}

// isReadByPlayer reports whether the viewers' page takes its lists of titles from a path of the catalogue.
func isReadByPlayer(path string) bool {
	return path == "/catalog/index.json" || strings.HasPrefix(path, "/catalog/series/")
}

// mayBeFree reports whether a request is for a title or the catalogue, whose rights the edge does not know yet.
func (a *Control) mayBeFree(q *Request) bool {
	return a.opts.Rights != nil && a.opts.Rights.MayLearnRights() && (q.Browses || lineup.DirOf(a.titlePath(q.Path)) != "")
}

// An unknownRightsError refuses a viewer who would be admitted if the title turned out to be free.
type unknownRightsError struct{ error }

func (u unknownRightsError) Unwrap() error { return u.error }

func isUnknownRights(err error) bool {
	_, is := errors.AsType[unknownRightsError](err)
	return is
}

// IsOpenToAll reports whether a request was admitted by nothing that another request for its URL could lack, and gets what
// that would get.
func (a *Control) IsOpenToAll(q *Request) bool {
	if !q.Grant.has(anonymous) || a.opts.Doorkeeper != nil && !a.opts.OnlyCounts {
		return false
	}
	switch table := a.rights(); { // the edge may have learned of them during a fetch
	case q.Browses, q.ListsBelowPrefix:
		return !q.Grant.has(guest) && (table == nil || table.Limited == 0)
	case table != nil:
		return table.Of(a.titlePath(q.TokenPath())).Countries == nil
	}
	return true
}

// checkPackages returns why none of a subscriber's packages opens a path for them, or nil.
func (a *Control) checkPackages(account *subscribers.Account, q *Request, client netip.Addr) error {
	path, country := q.TokenPath(), ""
	if account.HasCountries() {
		country = a.countryOf(q, client)
	}
	switch {
	case account.OpensIn(path, country):
		return nil
	case account.HasCountries() && account.Opens(path):
		return q.errTerritory()
	}
	if err := account.Lapse(path); err != nil {
		return err
	}
	return subscribers.ErrPackage
}

// A View is what the lists of a viewer have.
type View struct {
	Opens func(path string) bool // whether they list another path of this host
	Reach string                 // equal for two viewers only if Opens is
	Guest bool                   // they list only what is free

	AgeLimit *int // of a child's profile; nil: it is none

	Free   func(path string) bool  // whether its title is free to all
	Barred func(path string) error // the refusal if only their country, their expiry or the end of a pass keeps it from the lists, and else nil
}

// View returns what an admitted viewer may watch. With anyPath, the paths of their token do not count. The result does not
// refer to q, which would move every request to the heap.
func (a *Control) View(req *web.Request, q *Request, anyPath bool) View {
	table, account, claims, isGuest := a.rights(), q.Grant.Account, q.Grant.Claims, q.Grant.has(guest)
	country, abroad := "", q.errTerritory()
	if table != nil && table.Limited > 0 || account != nil && account.HasCountries() {
		country = a.countryOf(q, a.Client(req))
	}
	paid, reach := func(string) bool { return !isGuest }, fmt.Sprint("guest ", isGuest)
	switch host, tls := q.host, q.tls; {
	case account != nil:
		paid, reach = func(path string) bool { return account.OpensIn(path, country) }, account.Reach()
	case claims != nil && !anyPath:
		paid = func(path string) bool { return claims.Opens(token.Ask{Path: path, Host: host, TLS: tls}) }
		reach = fmt.Sprintf("%q %t %s", host, tls, claims.Reach())
	}
	if table != nil {
		reach += " rights " + table.Version
	}
	v := View{Reach: reach + " in " + country, Guest: isGuest, Free: func(path string) bool { return table.Of(path).Free }}
	opens := func(path string) bool {
		rule := table.Of(path)
		return rule.Countries.Has(country) && (rule.Free || paid(path))
	}
	v.Opens, v.Barred = opens, func(path string) error {
		if !opens(path) && (table.Of(path).Free || paid(path) || account != nil && account.Opens(path)) {
			return abroad
		}
		if account != nil && !opens(path) {
			return account.Lapse(path)
		}
		return nil
	}
	if account != nil && account.Child != nil {
		return v.ofChild(account)
	}
	return v
}

// ofChild returns the view without the titles above a child's age limit.
func (v View) ofChild(account *subscribers.Account) View {
	opens, barred := v.Opens, v.Barred
	v.AgeLimit = new(int(account.Child.AgeLimit))
	v.Reach += fmt.Sprint(" up to ", account.Child.AgeLimit, account.Child.Unrated)
	v.Opens = func(path string) bool { return opens(path) && account.IsOldEnough(path) }
	v.Barred = func(path string) error {
		if !account.IsOldEnough(path) {
			return nil
		}
		return barred(path)
	}
	return v
}

// ViewBelowPrefix returns what a request that [Request.ListsBelowPrefix] may list, and its path as the origins have it.
func (a *Control) ViewBelowPrefix(req *web.Request, q *Request) (_ View, path string) {
	return a.View(req, &Request{Target: request.Target{Unlocated: q.Unlocated}}, true), a.titlePath(q.Path)
}

// FiltersList reports whether a viewer does not get a list of the catalogue as the origin has it.
func (q *Request) FiltersList(t Grant) bool {
	return q.Browses && (t.HasOwnLists() || q.exceedsToken(t)) || q.ListsBelowPrefix && t.has(barred)
}

// HasOwnLists reports whether the catalogue has to be filtered for a viewer who browses it.
func (g Grant) HasOwnLists() bool { return g.Account != nil || g.has(guest|barred|marksFree) }
