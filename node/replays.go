package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/policy"
	"weir/origin/territories"
)

// dvrGrace is how long a channel keeps its media after a start with a shorter dvr. No one can confirm what a file says.
const dvrGrace = 24 * time.Hour

// pins returns what events and planned recordings need of some channels.
func (p *catalogFeed) pins(channels []string) map[string]origin.Pin {
	all := map[string]origin.Pin{}
	for name, c := range p.served.Pins(channels) {
		all[name] = origin.Pin(c)
	}
	return all
}

// cutAgain is cut for a programme that has gone on.
func (p *catalogFeed) cutAgain(ctx context.Context, name, channel string, start, end time.Time) error {
	_, err := p.makeAsset(ctx, origin.AssetRequest{Asset: name, Channel: channel, Start: start, End: end, Again: true})
	return err
}

// audienceOf returns which packages name a channel, and its rights.
func (p *catalogFeed) audienceOf(ctx context.Context, channel string) (a catalog.Audience, _ error) {
	state, err := p.rights().Now(ctx)
	if err != nil {
		return a, err
	}
	rights := state.Describe(policy.Channel + channel)
	if rights.Limited && len(rights.Countries) == 0 {
		return a, fmt.Errorf("channel %s plays nowhere", channel)
	}
	a.Countries, a.Free = append(a.Countries, rights.Countries...), rights.Free
	a.Packages, err = p.packages.Naming(ctx, channel)
	return a, err
}

// admit gives a recording an audience.
func (p *catalogFeed) admit(ctx context.Context, name string, a catalog.Audience) error {
	set, err := territories.ParseSetting(a.Countries, a.Free)
	if err != nil {
		return err
	}
	set.Everywhere = len(a.Countries) == 0 // else it would take the countries of the channel's next event
	if err := p.rights().Set(ctx, policy.Video+name, "", &set); err != nil {
		return err
	}
	var failed error
	for _, packageName := range a.Packages {
		failed = errors.Join(failed, p.addToPackage(ctx, packageName, name))
	}
	return failed
}

func (p *catalogFeed) addToPackage(ctx context.Context, name, video string) error {
	was, err := p.packages.Get(ctx, name)
	if err != nil && web.ReasonOf(err) == "no_such_package" {
		return nil
	}
	if err != nil {
		return err
	}
	next := was.PackageRequest
	next.Videos = append(slices.Clone(was.Videos), video)
	_, _, err = p.packages.Set(ctx, name, next)
	return err
}
