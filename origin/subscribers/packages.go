package subscribers

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/protocol/rights"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

const (
	// allPackage is the package that has everything. It is in no store.
	allPackage  = "all"
	maxPackages = 10_000
	maxTitle    = 512 // bytes of the name of a group or a series
)

var (
	// packageName has none of the characters that stand between the names in a cell of a CSV file.
	packageName = regexp.MustCompile(`^[\pL\pN]([\pL\pM\pN _+.&()-]{0,62}[\pL\pM\pN_+)-])?$`)
	titleName   = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,63}$`)
)

func decodePackage(rec records.Record) (*api.Package, error) {
	p := &api.Package{Name: rec.Key}
	if err := json.Unmarshal(rec.Value, &p.PackageRequest); err != nil {
		return nil, err
	}
	p.Version = fmt.Sprint(rec.Version)
	return p, nil
}

// packageChange returns a package as the feed has it; nil for nil.
func packageChange(p *api.Package) *subscriber.Change {
	if p == nil {
		return nil
	}
	return &subscriber.Change{Op: subscriber.SetPackage, Package: subscriber.Package{Name: p.Name, All: p.All, Channels: p.Channels, Videos: p.Videos, Groups: p.Groups,
		Series: p.Series, Countries: p.Countries}}
}

// setPackage replaces a package in memory, or with nil removes it. The caller holds r.mu.
func (r *Registry) setPackage(name string, p *api.Package, stamp subscriber.Stamp, version int64) {
	before := packageChange(r.packages[name])
	r.packages[name], r.packageStamps[name] = p, stamp
	if p == nil {
		delete(r.packages, name)
		delete(r.packageStamps, name)
	}
	r.feed.publish(before, r.servedPackage(name), version)
}

// servedPackage returns the change that gives an edge a package as it is now. The caller holds r.mu.
func (r *Registry) servedPackage(name string) *subscriber.Change {
	c := packageChange(r.packages[name])
	if c == nil {
		return &subscriber.Change{Op: subscriber.RemovePackage, Name: name}
	}
	c.Stamp = r.packageStamps[name]
	return c
}

// packageNames returns the names in order. The caller holds r.mu.
func (r *Registry) packageNames() []string { return slices.Sorted(maps.Keys(r.packages)) }

// findPackage returns a package with its count, and its version; 0: it is in no store.
func (r *Registry) findPackage(name string) (p api.Package, version int64, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	found := r.packages[subscriber.Fold(name)]
	if found == nil {
		return p, 0, api.Errorf(http.StatusNotFound, "no_such_package", "there is no package %.80q: weir packages list has their names", name)
	}
	p = *found
	p.Subscribers = r.holders(p.Name)
	version, _ = strconv.ParseInt(p.Version, 10, 64) // the package all has none
	return p, version, nil
}

// Packages returns all packages, by name.
func (r *Registry) Packages(ctx context.Context) (all []api.Package, _ error) {
	if err := r.ready(ctx); err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, name := range r.packageNames() {
		all = append(all, *r.packages[name])
		all[i].Subscribers = r.holders(name)
	}
	return all, nil
}

// LimitedPackages returns those that have countries, by name.
func (r *Registry) LimitedPackages() (all []api.LimitedPackage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range r.packageNames() {
		if p := r.packages[name]; len(p.Countries) > 0 {
			all = append(all, api.LimitedPackage{Name: p.Name, Countries: p.Countries})
		}
	}
	return all
}

// Sells reports whether a package contains a group of the catalogue.
func (r *Registry) Sells(group string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.packageNames(), func(name string) bool {
		return slices.ContainsFunc(r.packages[name].Groups, func(g string) bool { return strings.EqualFold(g, group) })
	})
}

// Package returns one package.
func (r *Registry) Package(ctx context.Context, name string) (p api.Package, err error) {
	if err = r.ready(ctx); err == nil {
		p, err = r.withWarnings(name)
	}
	return p, err
}

// Choices returns what packages can contain.
func (r *Registry) Choices() []api.PackageChoice { return r.o.Choices() }

// withWarnings returns a package, and says which of its names open nothing now. They may be misspelt, or be added later.
func (r *Registry) withWarnings(name string) (api.Package, error) {
	p, _, err := r.findPackage(name)
	if len(p.Countries) > 0 && r.o.CountryWarnings != nil {
		p.Warnings = r.o.CountryWarnings()
	}
	if err != nil || p.All {
		return p, err
	}
	has := map[[2]string]bool{}
	for _, c := range r.Choices() {
		has[[...]string{c.Field, strings.ToLower(c.Name)}] = true
	}
	for field, list := range listsOf(&p.PackageRequest) {
		missing := slices.DeleteFunc(slices.Clone(*list), func(item string) bool { return has[[...]string{field, strings.ToLower(item)}] })
		if len(missing) > 0 {
			p.Warnings = append(p.Warnings, fmt.Sprintf("the catalogue does not have these %s now: %.500s", field, strings.Join(missing, ", ")))
		}
	}
	slices.Sort(p.Warnings)
	return p, nil
}

func listsOf(p *api.PackageRequest) map[string]*[]string {
	return map[string]*[]string{"channels": &p.Channels, "videos": &p.Videos, "groups": &p.Groups, "series": &p.Series}
}

var errAll = api.About("name", api.Errorf(http.StatusConflict, "exists", "the package all is built in, and always has everything: choose another name"))

// SetPackage adds or replaces a package, and reports whether it is new.
func (r *Registry) SetPackage(ctx context.Context, name string, req api.PackageRequest) (p api.Package, added bool, err error) {
	name = subscriber.Fold(name)
	err = r.change(ctx, func() ([]records.Change, error) {
		old, version, missing := r.findPackage(name)
		if err := cmp.Or(checkPackage(name, &req), checkVersion(packageKind, name, req.Version, version)); err != nil {
			return nil, err
		}
		r.mu.Lock()
		full := len(r.packages) > maxPackages
		r.mu.Unlock()
		req.Version, added = "", missing != nil
		switch {
		case added && full:
			return nil, api.Errorf(http.StatusConflict, "too_many", "there are %d packages: remove one first", maxPackages)
		case !added && packageChange(&old).Package.Equal(&packageChange(&api.Package{Name: name, PackageRequest: req}).Package):
			return nil, nil
		case name == allPackage:
			return nil, errAll
		}
		c, err := r.record(ctx, packageKind, name, version, req)
		return []records.Change{c}, err
	})
	if err == nil {
		p, err = r.withWarnings(name)
	}
	return p, added, err
}

// checkPackage checks a package, and sorts its lists.
func checkPackage(name string, p *api.PackageRequest) error {
	if !packageName.MatchString(name) {
		return api.Invalid("name", "must have 1 to 64 letters, digits, spaces and _ + . & ( ) -, and start with a letter or digit")
	}
	for field, list := range listsOf(p) {
		*list = slices.Clone(*list)
		for i, item := range *list {
			item = strings.TrimSpace(item)
			(*list)[i] = item
			if (field == "channels" || field == "videos") && !titleName.MatchString(item) {
				return api.Invalid(field, "%.80q is not a name: a name is a-z, 0-9, - and _, and begins with a letter or digit", item)
			} else if item == "" || !isLine(item, maxTitle) {
				return api.Invalid(field, "each must be one line of 1 to %d bytes", maxTitle)
			}
		}
		slices.Sort(*list)
		*list = slices.Compact(*list)
	}
	if len(p.Countries) == 1 && strings.EqualFold(p.Countries[0], api.AllCountries) {
		p.Countries = nil
	}
	countries, err := rights.ParseCountries(p.Countries)
	if err != nil {
		return api.Invalid("countries", "%v", err)
	}
	p.Countries = countries
	return nil
}

// RemovePackage removes a package that no subscriber has, and returns how it was. version may be "".
func (r *Registry) RemovePackage(ctx context.Context, name, version string) (was api.Package, _ error) {
	err := r.change(ctx, func() (_ []records.Change, err error) {
		var current int64
		was, current, err = r.findPackage(name)
		switch {
		case err != nil:
			return nil, err
		case was.Name == allPackage:
			return nil, api.Errorf(http.StatusConflict, "in_use", "the package all is built in, and cannot be removed")
		case was.Subscribers > 0:
			return nil, api.Errorf(http.StatusConflict, "in_use", "package %s still has subscribers (%d): give them other packages first, and remove their passes for it or let those end", was.Name, was.Subscribers)
		}
		return []records.Change{{Kind: packageKind, Key: was.Name, Replaces: current, ByField: true}}, checkVersion(packageKind, name, version, current)
	})
	return was, err
}
