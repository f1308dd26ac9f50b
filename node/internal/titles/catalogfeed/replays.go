package catalogfeed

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

// Pins returns what events and planned recordings need of some channels.
func (p *Feed) Pins(channels []string) map[string]origin.Pin {
	all := map[string]origin.Pin{}
	for name, c := range p.Catalog.Pins(channels) {
		all[name] = origin.Pin(c)
	}
	return all
}

// cutAgain is cut for a programme that has gone on.
func (p *Feed) cutAgain(ctx context.Context, name, channel string, start, end time.Time) error {
	_, err := p.MakeAsset(ctx, origin.AssetRequest{Asset: name, Channel: channel, Start: start, End: end, Again: true})
	return err
}

// audienceOf returns which packages name a channel, and its rights.
func (p *Feed) audienceOf(ctx context.Context, channel string) (a catalog.Audience, _ error) {
	state, err := p.Rights().Now(ctx)
	if err != nil {
		return a, err
	}
	rights := state.Describe(policy.Channel + channel)
	if rights.Limited && len(rights.Countries) == 0 {
		return a, fmt.Errorf("channel %s plays nowhere", channel)
	}
	a.Countries, a.Free = append(a.Countries, rights.Countries...), rights.Free
	a.Packages, err = p.Packages.Naming(ctx, channel)
	return a, err
}

// admit gives a recording an audience.
func (p *Feed) admit(ctx context.Context, name string, a catalog.Audience) error {
	set, err := territories.ParseSetting(a.Countries, a.Free)
	if err != nil {
		return err
	}
	set.Everywhere = len(a.Countries) == 0 // else it would take the countries of the channel's next event
	if err := p.Rights().Set(ctx, policy.Video+name, "", &set); err != nil {
		return err
	}
	var failed error
	for _, packageName := range a.Packages {
		failed = errors.Join(failed, p.addToPackage(ctx, packageName, name))
	}
	return failed
}

func (p *Feed) addToPackage(ctx context.Context, name, video string) error {
	was, err := p.Packages.Get(ctx, name)
	if err != nil && web.ReasonOf(err) == "no_such_package" {
		return nil
	}
	if err != nil {
		return err
	}
	next := was.PackageRequest
	next.Videos = append(slices.Clone(was.Videos), video)
	_, _, err = p.Packages.Set(ctx, name, next)
	return err
}
