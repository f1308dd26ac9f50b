package subscribers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
)

// holdings are a subscriber's packages and passes, which [terms] have in one list. A pass and a package of the same name do
// not affect each other.
type holdings struct {
	packages []string          // without an end
	passes   []subscriber.Pass // at most one for each package
}

func parseHoldings(list string) holdings {
	h := holdings{packages: []string{}}
	for _, item := range split(list) {
		if pass, isPass := subscriber.ParsePass(item); isPass {
			h.passes = append(h.passes, pass)
		} else {
			h.packages = append(h.packages, item)
		}
	}
	return h
}

// holdings returns those that are shown at a time.
func (e *entry) holdings(now time.Time) holdings {
	return parseHoldings(e.terms.Value().packages).remembered(now)
}

// holds reports whether a subscriber has a package, or a running pass for it. Unlike [entry.holdings] it allocates nothing.
func (e *entry) holds(name string, now time.Time) bool {
	for item := range strings.SplitSeq(e.terms.Value().packages, ",") {
		if pass, isPass := subscriber.ParsePass(item); !isPass && item == name || isPass && pass.Package == name && !pass.Ended(now) {
			return true
		}
	}
	return false
}

// hasRunningPass is that of the holdings, and allocates nothing.
func (e *entry) hasRunningPass(now time.Time) bool {
	for item := range strings.SplitSeq(e.terms.Value().packages, ",") {
		if pass, isPass := subscriber.ParsePass(item); isPass && !pass.Ended(now) {
			return true
		}
	}
	return false
}

// list returns the holdings as they are stored.
func (h holdings) list() string {
	items := slices.Clone(h.packages)
	for _, pass := range h.passes {
		items = append(items, pass.Item())
	}
	slices.Sort(items)
	return strings.Join(items, ",")
}

func (h holdings) size() int { return len(h.packages) + len(h.passes) }

// remembered leaves out the passes that ended long ago. The other ended ones fill at most half of the list, so that they
// never keep out a new pass, nor one from each origin of a split pair.
func (h holdings) remembered(now time.Time) holdings {
	return h.withoutFirstPasses(func(pass subscriber.Pass, size int) bool {
		return pass.Forgotten(now) || pass.Ended(now) && size > subscriber.MaxPackages/2
	})
}

// fitted returns a list that a merge has made too long without the passes that end first. Else its subscriber would count
// as removed.
func fitted(list string) string {
	if strings.Count(list, ",") < subscriber.MaxPackages {
		return list
	}
	return parseHoldings(list).withoutFirstPasses(func(_ subscriber.Pass, size int) bool { return size > subscriber.MaxPackages }).list()
}

// withoutFirstPasses drops passes in the order of their ends, for as long as goes says so. The rest are in that order.
func (h holdings) withoutFirstPasses(goes func(pass subscriber.Pass, size int) bool) holdings {
	h.passes = slices.Clone(h.passes)
	slices.SortFunc(h.passes, func(a, b subscriber.Pass) int {
		return cmp.Or(cmp.Compare(a.Ends, b.Ends), strings.Compare(a.Package, b.Package))
	})
	for len(h.passes) > 0 && goes(h.passes[0], h.size()) {
		h.passes = h.passes[1:]
	}
	return h
}

// endOf returns the end of the pass for a package, or 0.
func (h holdings) endOf(name string) int64 {
	for _, pass := range h.passes {
		if pass.Package == name {
			return pass.Ends
		}
	}
	return 0
}

// withPass returns the holdings with another pass for a package, or with none if its end is 0.
func (h holdings) withPass(pass subscriber.Pass) holdings {
	h.passes = slices.DeleteFunc(slices.Clone(h.passes), func(p subscriber.Pass) bool { return p.Package == pass.Package })
	if pass.Ends != 0 {
		h.passes = append(h.passes, pass)
	}
	return h
}

// held returns the names of the packages and of the running passes.
func (h holdings) held(now time.Time) []string {
	names := slices.Clone(h.packages)
	for _, pass := range h.passes {
		if !pass.Ended(now) && !slices.Contains(names, pass.Package) {
			names = append(names, pass.Package)
		}
	}
	return names
}

func (h holdings) hasRunningPass(now time.Time) bool {
	return slices.ContainsFunc(h.passes, func(pass subscriber.Pass) bool { return !pass.Ended(now) })
}

// keepLongerPasses returns the passes of a request without those that would shorten a running one, and a warning for each
// of those. A shop sends a purchase without knowing what else the customer has paid for, and may repeat an old request.
func (h holdings) keepLongerPasses(given map[string]string, now time.Time) (rest map[string]string, warnings []string) {
	rest = maps.Clone(given)
	for _, name := range slices.Sorted(maps.Keys(given)) {
		ends, _ := parseExpiry(given[name]) // withPasses reports it
		own := subscriber.Fold(strings.TrimSpace(name))
		if ends != 0 && h.endOf(own) > max(ends, now.Unix()) {
			delete(rest, name)
			warnings = append(warnings, fmt.Sprintf("they keep their longer pass for %s: to shorten it, send their version with the request", own))
		}
	}
	return rest, warnings
}

// ends returns the passes as the API has them.
func (h holdings) ends() map[string]time.Time {
	if len(h.passes) == 0 {
		return nil
	}
	all := map[string]time.Time{}
	for _, pass := range h.passes {
		all[pass.Package] = time.Unix(pass.Ends, 0).UTC()
	}
	return all
}

// warnings returns where the holdings of a subscriber with some expiry open less, or more, than they seem to.
func (h holdings) warnings(expires int64, now time.Time) (all []string) {
	if len(h.held(now)) == 0 {
		all = append(all, "they have no package, so there is nothing that they may watch")
	}
	if hasPassed(expires, now) && h.hasRunningPass(now) && len(h.packages) > 0 {
		all = append(all, "their packages have expired, so they may watch only what their passes open")
	}
	for _, pass := range h.passes {
		if !pass.Ended(now) && slices.Contains(h.packages, pass.Package) && (expires == 0 || pass.Ends < expires) {
			all = append(all, fmt.Sprintf("their subscription has the package %s too, so they keep it after their pass", pass.Package))
		}
	}
	return all
}

// carryHoldings is [carry] for the packages, and for each pass by itself.
func carryHoldings(list *string, found, next string) {
	if found == next {
		return
	}
	h, was, is := parseHoldings(*list), parseHoldings(found), parseHoldings(next)
	if slices.Equal(h.packages, was.packages) {
		h.packages = is.packages
	}
	for _, pass := range slices.Concat(was.passes, is.passes) {
		if name := pass.Package; h.endOf(name) == was.endOf(name) {
			h = h.withPass(subscriber.Pass{Package: name, Ends: is.endOf(name)})
		}
	}
	*list = fitted(h.list())
}

// setHoldings applies the packages and the passes of a request. Ended passes leave the list only when it changes anyway, so
// that a repeated request writes nothing. The caller holds ed.replica.mu.
func (ed *editor) setHoldings(t *terms, req *api.SubscriberRequest, isNew bool) error {
	if req.Packages == nil && len(req.Passes) == 0 {
		if isNew && len(ed.replica.packages) == 1 {
			t.packages = allPackage
		}
		return nil
	}
	now := time.Now()
	was := parseHoldings(t.packages).remembered(now)
	h, err := ed.withPasses(was, req.Passes, now)
	if err == nil && req.Packages != nil {
		h, err = ed.withPackages(h, *req.Packages, now)
	}
	if err != nil {
		return err
	}
	h = h.remembered(now)
	if h.size() > subscriber.MaxPackages {
		field := "packages"
		if len(req.Passes) > 0 {
			field = "passes"
		}
		return api.Invalid(field, "a subscriber can have %d packages and running passes together", subscriber.MaxPackages)
	}
	if list := h.list(); list != was.list() {
		t.packages = list
	}
	return nil
}

// A noPackageError does not repeat the name in its text, since a password may have got into its place.
type noPackageError struct {
	unnamed, named error
}

func (e noPackageError) Error() string { return e.unnamed.Error() }
func (e noPackageError) Unwrap() error { return e.unnamed }

// noPackage returns the error for a name in a field. unnamed says it without the name.
func (ed *editor) noPackage(field, unnamed, name string) error {
	const text = "%s, or choose among %.200s"
	choice := strings.Join(ed.replica.packageNames(), ", ")
	return noPackageError{api.Invalid(field, text, unnamed, choice), api.Invalid(field, text, fmt.Sprintf("%.80q is no package: add it first", name), choice)}
}

// earliestListedEnd is the least number after a package's name that counts as Unix seconds. A smaller one is a typed date.
const earliestListedEnd = 1e9

// withPackages returns h with other packages. A file that 1.0.0 has exported has passes among the packages, so the names
// may have those too.
func (ed *editor) withPackages(h holdings, given []string, now time.Time) (holdings, error) {
	var names []string
	for i, name := range given {
		name = subscriber.Fold(strings.TrimSpace(name))
		pass, isPass := subscriber.ParsePass(name)
		switch {
		case isPass && pass.Ends >= earliestListedEnd && ed.mayGive(h, pass, now):
			h = h.withPass(pass)
		case ed.replica.packages[name] != nil || slices.Contains(h.packages, name):
			names = append(names, name)
		default:
			return h, ed.noPackage("packages", fmt.Sprintf("name %d in the list is no package: add it first", i+1), name)
		}
	}
	slices.Sort(names)
	h.packages = slices.Compact(names)
	return h, nil
}

// withPasses returns h with the passes of a request.
func (ed *editor) withPasses(h holdings, given map[string]string, now time.Time) (holdings, error) {
	if len(given) > 2*subscriber.MaxPackages { // enough to replace them all
		return h, api.Invalid("passes", "has more than %d names", 2*subscriber.MaxPackages)
	}
	var names []string
	for _, name := range slices.Sorted(maps.Keys(given)) {
		ends, err := parseExpiry(given[name])
		pass := subscriber.Pass{Package: subscriber.Fold(strings.TrimSpace(name)), Ends: ends}
		switch {
		case err != nil || ends == 0 && given[name] != "":
			return h, api.Invalid("passes", "an end must be a date such as 2027-01-31, or a time such as 2027-01-31T23:00:00Z: a package without an end belongs to packages")
		case slices.Contains(names, pass.Package):
			return h, api.Invalid("passes", "has two for one package, and case does not count")
		case ends != 0 && !ed.mayGive(h, pass, now):
			return h, ed.noPackage("passes", "one is for a package that does not exist: add that first", pass.Package)
		}
		names = append(names, pass.Package)
		h = h.withPass(pass)
	}
	return h, nil
}

// mayGive reports whether the package of a pass exists, or need not: an export has ended passes of removed packages.
func (ed *editor) mayGive(h holdings, pass subscriber.Pass, now time.Time) bool {
	return ed.replica.packages[pass.Package] != nil || h.endOf(pass.Package) == pass.Ends || pass.Ended(now) && packageName.MatchString(pass.Package)
}

// pastPasses returns a warning for each pass of a request whose end is past, as after a slip in the year.
func pastPasses(given map[string]string, now time.Time) (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if ends, _ := parseExpiry(given[name]); hasPassed(ends, now) {
			warnings = append(warnings, fmt.Sprintf("the end of the pass for %s is in the past, so it opens nothing", name))
		}
	}
	return warnings
}
