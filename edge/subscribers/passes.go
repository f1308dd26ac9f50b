package subscribers

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/subscriber"
)

// A HeldPackage is a package that an account has.
type HeldPackage struct {
	Name string
	Ends time.Time // of a pass; zero: it lasts as long as the subscription
}

// HeldPackages returns the account's packages by name, each once, without the passes that have ended. Unlike
// [subscriber.Subscriber.Packages], it is fit for showing.
func (a *Account) HeldPackages(now time.Time) []HeldPackage {
	var all []HeldPackage
	for _, item := range a.Packages {
		pass, isPass := subscriber.ParsePass(item)
		switch {
		case !isPass:
			all = append(all, HeldPackage{Name: item})
		case pass.Ended(now):
		case a.Expires != 0 && a.Expires < pass.Ends, !slices.Contains(a.Packages, pass.Package):
			all = slices.Insert(all, 0, HeldPackage{pass.Package, time.Unix(pass.Ends, 0).UTC()}) // before the package that it outlasts
		}
	}
	slices.SortStableFunc(all, func(a, b HeldPackage) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(all, func(a, b HeldPackage) bool { return a.Name == b.Name })
}

// passes are those of an account. The copy makes the account anew when one of them ends, and at the expiry, so all
// that follows from an account's contents, such as [Account.Reach], needs no clock.
type passes struct {
	running  []runningPass
	ended    []*contents
	lasting  []*contents // the packages, until the expiry
	lapsed   []*contents // the packages, after it
	from, to int64       // the account is right from this second on, and before that one; a clock may also be set back
}

type runningPass struct {
	*contents
	ends int64
}

// areCurrent reports whether the account still has the right packages. Without passes it does not read the clock.
func (p *passes) areCurrent() bool {
	if p == nil {
		return true
	}
	now := time.Now().Unix()
	return p.from <= now && now < p.to
}

// takePackages gives a new account the contents of its packages and of its running passes.
func (a *Account) takePackages(all map[string]*contents) {
	var own []subscriber.Pass
	for _, item := range a.Packages {
		if pass, isPass := subscriber.ParsePass(item); isPass {
			own = append(own, pass)
		} else if c := all[item]; c != nil {
			a.contents = append(a.contents, c)
		}
	}
	if own == nil {
		return
	}
	now := time.Now()
	p := &passes{to: math.MaxInt64}
	if a.PackagesExpired(now) {
		p.from, p.lapsed, a.contents = a.Expires, a.contents, nil
	} else {
		p.to, p.lasting = cmp.Or(a.Expires, p.to), a.contents
	}
	for _, pass := range own {
		switch c := all[pass.Package]; {
		case c == nil:
		case pass.Forgotten(now):
			p.from = max(p.from, pass.Ends)
		case pass.Ended(now):
			p.from = max(p.from, pass.Ends)
			p.ended = append(p.ended, c)
		default:
			p.to = min(p.to, pass.Ends)
			p.running = append(p.running, runningPass{c, pass.Ends})
			a.contents = append(a.contents, c)
		}
	}
	a.passes = p
}

// Lapse returns [ErrExpired] or [ErrPassEnded] if an expired package or an ended pass would open a normalised path, and
// else nil. It is for accounts that are [Account.Active], as a pass keeps them after their expiry.
func (a *Account) Lapse(path string) error {
	if a.passes == nil {
		return nil
	}
	switch opens := a.containsTitleOf(path, anyCountry); {
	case slices.ContainsFunc(a.passes.lapsed, opens):
		return ErrExpired
	case slices.ContainsFunc(a.passes.ended, opens):
		return ErrPassEnded
	}
	return nil
}

// EndOf returns when the last of the packages and passes ends that open a normalised path in a country. Zero means never.
func (a *Account) EndOf(path, country string) time.Time {
	end := a.Expires
	if a.passes != nil {
		end = a.passes.endOf(a.containsTitleOf(path, country), a.Expires)
	}
	if end == 0 {
		return time.Time{}
	}
	return time.Unix(end, 0)
}

// endOf is [Account.EndOf] in Unix seconds.
func (p *passes) endOf(opens func(*contents) bool, expires int64) (end int64) {
	if slices.ContainsFunc(p.lasting, opens) {
		if expires == 0 {
			return 0
		}
		end = expires
	}
	for _, pass := range p.running {
		if opens(pass.contents) {
			end = max(end, pass.ends)
		}
	}
	return cmp.Or(end, expires)
}

// containsTitleOf returns a function that reports whether one package opens a path in a country.
func (a *Account) containsTitleOf(path, country string) func(*contents) bool {
	dir := lineup.DirOf(path)
	e := a.lineup().Find(dir)
	return func(c *contents) bool {
		return dir != "" && c.holdsIn(country) && (c.all || c.dirs[dir] || e != nil && c.has(e))
	}
}
