package rehearsal

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/protocol/api"
)

// The mixes come from so many pages of the list of subscribers, which are spread over all of it.
const samplePages, samplePage = 20, 500

// allPackage is built in, and has every title.
const allPackage = "all"

// A mix is what a test subscriber takes over from a customer. A limit on quality is not among that, so the edges get the
// most load that customers could cause.
type mix struct {
	packages string // sorted, with commas between them
	streams  int
}

// packages are those of the service, by name.
type packages map[string]api.Package

func readPackages(ctx context.Context, admin *api.Client) (packages, error) {
	list, err := admin.Packages(ctx)
	all := packages{}
	for _, p := range list.Packages {
		all[p.Name] = p
	}
	return all, err
}

// A reach says where a package has to hold.
type reach bool

const somewhere, everywhere reach = false, true

// opens reports whether a mix includes a channel.
func (all packages) opens(m mix, c *api.Channel, where reach) bool {
	hasTag := func(group string) bool {
		return slices.ContainsFunc(c.Tags, func(tag string) bool { return strings.EqualFold(tag, group) })
	}
	for name := range strings.SplitSeq(m.packages, ",") {
		p := all[name]
		includes := p.All || slices.Contains(p.Channels, c.Name) || slices.ContainsFunc(p.Groups, hasTag)
		if includes && (where == somewhere || len(p.Countries) == 0) {
			return true
		}
	}
	return false
}

// mixes returns those of customers who may watch a channel, each as often as a sample has it. Before the first sale they
// are the packages that include the channel.
func (all packages) mixes(ctx context.Context, admin *api.Client, c *api.Channel) ([]mix, error) {
	sold, err := sample(ctx, admin)
	if err != nil {
		return nil, fmt.Errorf("read the subscribers' packages: %w", err)
	}
	var offered []mix
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if name != allPackage {
			offered = append(offered, mix{packages: name})
		}
	}
	for _, candidates := range [][]mix{sold, offered} {
		// A load generator is in one country at most, so packages without countries come first.
		for _, where := range []reach{everywhere, somewhere} {
			if fit := slices.DeleteFunc(slices.Clone(candidates), func(m mix) bool { return !all.opens(m, c, where) }); len(fit) > 0 {
				return fit, nil
			}
		}
	}
	return []mix{{packages: allPackage}}, nil
}

// someSold returns the first few of the channels that any of the mixes includes.
func (all packages) someSold(channels []api.Channel, mixes []mix) (some []api.Channel) {
	distinct := map[mix]bool{}
	for _, m := range mixes {
		distinct[m] = true
	}
	for _, c := range channels {
		for m := range distinct {
			if len(some) < maxOthers && all.opens(m, &c, everywhere) {
				some = append(some, c)
				break
			}
		}
	}
	return some
}

// sample returns the mixes of up to 10,000 active customers, shuffled.
func sample(ctx context.Context, admin *api.Client) (mixes []mix, _ error) {
	first, err := admin.Subscribers(ctx, url.Values{"limit": {"1"}})
	if err != nil {
		return nil, err
	}
	pages := min(samplePages, (first.Total+samplePage-1)/samplePage)
	for i := range pages {
		from, to := first.Total*i/pages, first.Total*(i+1)/pages
		page, err := admin.Subscribers(ctx, url.Values{"offset": {strconv.Itoa(from)}, "limit": {strconv.Itoa(min(samplePage, to-from))}})
		if err != nil {
			return nil, err
		}
		for _, s := range page.Subscribers {
			if _, isTest := tagOf(&s); !isTest && s.State == api.SubscriberActive {
				mixes = append(mixes, mixOf(&s, time.Now()))
			}
		}
	}
	rand.New(rand.NewPCG(4, 4)).Shuffle(len(mixes), func(i, j int) { mixes[i], mixes[j] = mixes[j], mixes[i] })
	return mixes, nil
}

// mixOf returns what a customer has at a time. A running pass counts as its package.
func mixOf(s *api.Subscriber, now time.Time) mix {
	var names []string
	if s.Expires.IsZero() || now.Before(s.Expires) {
		names = slices.Clone(s.Packages)
	}
	for name, ends := range s.Passes {
		if now.Before(ends) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return mix{packages: strings.Join(slices.Compact(names), ","), streams: s.Streams}
}
