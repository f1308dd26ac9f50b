package admin

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/duration"
	"weir/internal/protocol/api"
	"weir/origin/subscribers"
)

// Limits of requests about subscribers.
const (
	usualSubscribers = 100 // on a page
	maxSubscribers   = 10_000
	maxPackageBody   = 2 << 20
	maxRemovalBody   = 8 << 20
	maxCSV           = 256 << 20
)

type subscriberAPI struct {
	accounts *subscribers.Accounts
	packages *subscribers.Packages
	bulk     *subscribers.Bulk
}

// SubscriberRoutes returns the API about subscribers and packages.
func SubscriberRoutes(accounts *subscribers.Accounts, packages *subscribers.Packages, bulk *subscribers.Bulk) []Route {
	a := subscriberAPI{accounts, packages, bulk}
	return []Route{
		{"listSubscribers", a.list},
		{"getSubscriber", a.get},
		{"setSubscriber", a.set},
		{"changeSubscriber", a.set},
		{"removeSubscriber", a.remove},
		{"removeSubscribers", a.removeMany},
		{"newPassword", a.newPassword},
		{"newLink", func(r *http.Request) (int, any, error) {
			return okWith(a.accounts.NewLink(r.Context(), r.PathValue("name")))
		}},
		{"importSubscribers", a.importCSV},
		{"exportSubscribers", a.export},
		{"listPackages", a.listPackages},
		{"listPackageChoices", a.listChoices},
		{"getPackage", a.getPackage},
		{"setPackage", a.setPackage},
		{"removePackage", a.removePackage},
	}
}

func okWith(response any, err error) (int, any, error) { return http.StatusOK, response, err }

func createdOrOK(response any, created bool, err error) (int, any, error) {
	if created {
		return http.StatusCreated, response, err
	}
	return http.StatusOK, response, err
}

func (a subscriberAPI) list(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	if err == nil {
		err = onlyParameters(r, "q", "offset", "limit", "after", "external_id", "state", "package", "expires", "idle")
	}
	if err != nil {
		return 0, nil, err
	}
	q := r.URL.Query()
	query := subscribers.Query{Words: p.words, State: q.Get("state"), Package: q.Get("package"), Expires: q.Get("expires"),
		After: q.Get("after"), Offset: p.offset, Limit: usualSubscribers}
	if q.Has("limit") {
		query.Limit = min(p.limit, maxSubscribers)
	}
	if q.Has("idle") { // an empty one, as from a variable that a script has not set, would select all
		query.Idle, err = duration.Parse(q.Get("idle"))
		if err != nil || query.Idle <= 0 {
			return 0, nil, api.Invalid("idle", "must be a duration above 0, such as 30d")
		}
	}
	if q.Has("external_id") {
		query.ExternalID = new(q.Get("external_id"))
	}
	return okWith(a.accounts.List(r.Context(), query))
}

// onlyParameters refuses other names in a query: a misspelt filter would select the wrong customers.
func onlyParameters(r *http.Request, names ...string) error {
	q := r.URL.Query()
	for _, name := range names {
		q.Del(name)
	}
	for name := range q {
		return api.BadRequest("%.40q: unknown parameter; there are %s", name, strings.Join(names, ", "))
	}
	return nil
}

func (a subscriberAPI) get(r *http.Request) (int, any, error) {
	return okWith(a.accounts.Get(r.Context(), r.PathValue("name")))
}

func (a subscriberAPI) set(r *http.Request) (int, any, error) {
	text, err := api.ReadText(r)
	var req api.SubscriberRequest
	if err == nil {
		err = api.Decode(text, &req)
	}
	if err != nil {
		return 0, nil, err
	}
	var raw struct{ Expires json.RawMessage }
	if json.Unmarshal(text, &raw) == nil && string(raw.Expires) == "null" { // as billing systems say never
		req.Expires = new("")
	}
	name := r.PathValue("name")
	before, found := a.accounts.Peek(name)
	after, added, err := a.accounts.Set(r.Context(), name, req, r.Method == http.MethodPut)
	if err != nil || !found || added {
		return createdOrOK(after, added, err)
	}
	if after.Version == before.Version {
		return okWith(unchanged{after}, nil)
	}
	return okWith(specify(before, after), nil)
}

// specify has the list of changes name a renewal, a suspension and passes.
func specify(before, after api.Subscriber) any {
	var actions, details []string
	add := func(action, detail string) {
		actions, details = append(actions, action), append(details, detail)
	}
	until := func(t time.Time) string { return "until " + t.UTC().Format(time.RFC3339) }
	switch {
	case after.Expires.Equal(before.Expires):
	case after.Expires.IsZero():
		add("Renew a subscription", "without an end")
	case before.Expires.IsZero() || after.Expires.Before(before.Expires):
		add("Shorten a subscription", until(after.Expires))
	default:
		add("Renew a subscription", until(after.Expires))
	}
	if after.Suspended && !before.Suspended {
		add("Suspend a subscriber", "suspended")
	} else if before.Suspended && !after.Suspended {
		add("Resume a subscriber", "no longer suspended")
	}
	for _, name := range slices.Sorted(maps.Keys(after.Passes)) {
		if was, had := before.Passes[name]; !had {
			add("Give a pass", name+" "+until(after.Passes[name]))
		} else if !was.Equal(after.Passes[name]) {
			add("Change a pass", name+" "+until(after.Passes[name]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before.Passes)) {
		if _, has := after.Passes[name]; !has {
			add("Remove a pass", "without "+name)
		}
	}
	if len(actions) == 0 {
		return after
	}
	slices.Sort(actions)
	return specified{after, strings.Join(slices.Compact(actions), "; "), after.Name + ": " + strings.Join(details, ", ")}
}

func (a subscriberAPI) remove(r *http.Request) (int, any, error) {
	return okWith(a.accounts.Remove(r.Context(), r.PathValue("name"), r.URL.Query().Get("version")))
}

func (a subscriberAPI) removeMany(r *http.Request) (int, any, error) {
	text, err := readUpTo(r, maxRemovalBody)
	var req api.SubscribersRemovalRequest
	if err == nil {
		err = api.Decode(text, &req)
	}
	if err != nil {
		return 0, nil, err
	}
	return okWith(a.bulk.RemoveMany(r.Context(), req.Subscribers))
}

func (a subscriberAPI) newPassword(r *http.Request) (int, any, error) {
	return okWith(a.accounts.NewPassword(r.Context(), r.PathValue("name")))
}

func (a subscriberAPI) export(r *http.Request) (int, any, error) {
	return okWith(a.bulk.Export(r.Context(), r.URL.Query().Get("after")))
}

func (a subscriberAPI) importCSV(r *http.Request) (int, any, error) {
	q := r.URL.Query()
	o := subscribers.ImportOptions{DateOrder: q.Get("date_order"), TimeZone: q.Get("time_zone"), Expires: q.Get("expires"),
		IgnoreColumns: strings.Split(strings.Join(q["ignore_columns"], ","), ",")}
	err := cmp.Or(onlyParameters(r, "dry_run", "only_new", "date_order", "time_zone", "ignore_columns", "expires"),
		readSwitch(q, "dry_run", &o.DryRun), readSwitch(q, "only_new", &o.OnlyNew))
	if err != nil {
		return 0, nil, err
	}
	file, err := readAdmitted(r, maxCSV, a.bulk.AdmitFile)
	if err != nil {
		return 0, nil, err
	}
	result, err := a.bulk.Import(r.Context(), file, o)
	return okWith(markDry(o.DryRun, result), err)
}

// readSwitch reads a parameter that is true or false, if a query has it.
func readSwitch(q url.Values, name string, into *bool) (err error) {
	if !q.Has(name) {
		return nil
	}
	if *into, err = strconv.ParseBool(q.Get(name)); err != nil {
		return api.Invalid(name, "must be true or false")
	}
	return nil
}

func (a subscriberAPI) listPackages(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	if err != nil {
		return 0, nil, err
	}
	all, err := a.packages.List(r.Context())
	page, total := pageOf(p, all, func(p api.Package) string { return p.Name })
	return okWith(api.Packages{Packages: append([]api.Package{}, page...), Total: total}, err)
}

func (a subscriberAPI) listChoices(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	page, total := pageOf(p, a.packages.Choices(), func(c api.PackageChoice) string { return strings.ToLower(c.Name + " " + c.Title) })
	return okWith(api.PackageChoices{Choices: append([]api.PackageChoice{}, page...), Total: total}, err)
}

func (a subscriberAPI) getPackage(r *http.Request) (int, any, error) {
	return okWith(a.packages.Get(r.Context(), r.PathValue("name")))
}

func (a subscriberAPI) removePackage(r *http.Request) (int, any, error) {
	return okWith(a.packages.Remove(r.Context(), r.PathValue("name"), r.URL.Query().Get("version")))
}

func (a subscriberAPI) setPackage(r *http.Request) (int, any, error) {
	text, err := readUpTo(r, maxPackageBody)
	var req api.PackageRequest
	if err == nil {
		err = api.Decode(text, &req)
	}
	if err != nil {
		return 0, nil, err
	}
	name := r.PathValue("name")
	before, missing := a.packages.Get(r.Context(), name) // Set reports any other error
	after, added, err := a.packages.Set(r.Context(), name, req)
	if err == nil && missing == nil && after.Version == before.Version {
		return okWith(unchanged{after}, nil)
	}
	return createdOrOK(after, added, err)
}
