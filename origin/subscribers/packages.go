package subscribers

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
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

// Packages lists and changes the packages.
type Packages struct {
	replica         *replica
	writer          *writer
	isOff           bool // subscribers are off
	choices         func() []api.PackageChoice
	countryWarnings func() []string
}

// List returns all packages, by name.
func (ps *Packages) List(ctx context.Context) (all []api.Package, _ error) {
	if err := ps.replica.ready(ctx); err != nil {
		return nil, err
	}
	ps.replica.mu.Lock()
	defer ps.replica.mu.Unlock()
	for i, name := range ps.replica.packageNames() {
		all = append(all, *ps.replica.packages[name])
		all[i].Subscribers = ps.replica.holders(name)
	}
	return all, nil
}

// Limited returns those that have countries, by name.
func (ps *Packages) Limited() (all []api.LimitedPackage) {
	ps.replica.mu.Lock()
	defer ps.replica.mu.Unlock()
	for _, name := range ps.replica.packageNames() {
		if p := ps.replica.packages[name]; len(p.Countries) > 0 {
			all = append(all, api.LimitedPackage{Name: p.Name, Countries: p.Countries})
		}
	}
	return all
}

// Sells reports whether a package contains a group of the catalogue.
func (ps *Packages) Sells(group string) bool {
	ps.replica.mu.Lock()
	defer ps.replica.mu.Unlock()
	return slices.ContainsFunc(ps.replica.packageNames(), func(name string) bool {
		return slices.ContainsFunc(ps.replica.packages[name].Groups, func(g string) bool { return strings.EqualFold(g, group) })
	})
}

// Get returns one package.
func (ps *Packages) Get(ctx context.Context, name string) (p api.Package, err error) {
	if err = ps.replica.ready(ctx); err == nil {
		p, err = ps.withWarnings(name)
	}
	return p, err
}

// Choices returns what packages can contain.
func (ps *Packages) Choices() []api.PackageChoice { return ps.choices() }

// withWarnings returns a package, and says which of its names open nothing now. They may be misspelt, or be added later.
func (ps *Packages) withWarnings(name string) (api.Package, error) {
	p, _, err := ps.replica.findPackage(name)
	if len(p.Countries) > 0 && ps.countryWarnings != nil {
		p.Warnings = ps.countryWarnings()
	}
	if err != nil || p.All {
		return p, err
	}
	has := map[[2]string]bool{} // only the package's names, since the catalogue may have 100,000
	for field, list := range listsOf(&p.PackageRequest) {
		for _, item := range *list {
			has[[...]string{field, strings.ToLower(item)}] = false
		}
	}
	for _, c := range ps.Choices() {
		key := [...]string{c.Field, strings.ToLower(c.Name)}
		if _, named := has[key]; named {
			has[key] = true
		}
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

// Set adds or replaces a package, and reports whether it is new.
func (ps *Packages) Set(ctx context.Context, name string, req api.PackageRequest) (p api.Package, added bool, err error) {
	name = subscriber.Fold(name)
	err = ps.writer.change(ctx, func() ([]records.Change, error) {
		old, version, missing := ps.replica.findPackage(name)
		if err := cmp.Or(checkPackage(name, &req), checkVersion(packageKind, name, req.Version, version)); err != nil {
			return nil, err
		}
		ps.replica.mu.Lock()
		full := len(ps.replica.packages) > maxPackages
		ps.replica.mu.Unlock()
		req.Version, added = "", missing != nil
		switch {
		case added && full:
			return nil, api.Errorf(http.StatusConflict, "too_many", "there are %d packages: remove one first", maxPackages)
		case !added && packageChange(&old).Package.Equal(&packageChange(&api.Package{Name: name, PackageRequest: req}).Package):
			return nil, nil
		case name == allPackage:
			return nil, errAll
		}
		c, err := ps.writer.record(ctx, packageKind, name, version, req)
		return []records.Change{c}, err
	})
	if err == nil {
		p, err = ps.withWarnings(name)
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

// Remove removes a package that no subscriber has, and returns how it was. version may be "".
func (ps *Packages) Remove(ctx context.Context, name, version string) (was api.Package, _ error) {
	err := ps.writer.change(ctx, func() (_ []records.Change, err error) {
		var current int64
		was, current, err = ps.replica.findPackage(name)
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

// Naming returns the packages that name a channel, in order.
func (ps *Packages) Naming(ctx context.Context, channel string) (names []string, _ error) {
	if ps.isOff { // subscribers are off
		return nil, nil
	}
	if err := ps.replica.catchUp(ctx); err != nil {
		return nil, err
	}
	ps.replica.mu.Lock()
	defer ps.replica.mu.Unlock()
	for name, p := range ps.replica.packages {
		if slices.Contains(p.Channels, channel) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// ByGroups returns the packages that have a channel only because it is in these groups.
func (ps *Packages) ByGroups(channel string, groups []string) (names []string) {
	isAmong := func(sold string) bool {
		return slices.ContainsFunc(groups, func(g string) bool { return strings.EqualFold(g, sold) })
	}
	ps.replica.mu.Lock()
	defer ps.replica.mu.Unlock()
	for _, name := range ps.replica.packageNames() {
		p := ps.replica.packages[name]
		if !p.All && !slices.Contains(p.Channels, channel) && slices.ContainsFunc(p.Groups, isAmong) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
