package scale

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weir/internal/protocol/subscriber"
	"weir/origin/catalog"
)

// Beside the live channels, the catalogue lists those of some add-ons, which nobody watches. It is small, so its lists
// and its EPG stand for larger ones: see [Deployment.EPGBytes].
const (
	addOns          = 4 // so subscribers have sixteen mixes of packages
	channelsOfAddOn = 4
	hoursOfEPG      = 6
)

// streamID returns the ID of a channel in the Xtream Codes API.
func streamID(channel int) int { return channel + 1 }

// packages returns the one with the live channels, and then the add-ons.
func (w *world) packages() []subscriber.Package {
	basic := subscriber.Package{Name: "basic"}
	for c := range w.Channels {
		basic.Channels = append(basic.Channels, channelName(c))
	}
	all := []subscriber.Package{basic}
	for i := range addOns {
		addOn := subscriber.Package{Name: fmt.Sprint("addon", i+1)}
		for c := range channelsOfAddOn {
			addOn.Channels = append(addOn.Channels, channelName(w.Channels+i*channelsOfAddOn+c))
		}
		all = append(all, addOn)
	}
	return all
}

// newCatalog returns the catalogue of an origin.
func (w *world) newCatalog() (*catalog.Catalog, error) {
	contents := &catalog.Contents{}
	for c := range w.Channels + addOns*channelsOfAddOn {
		contents.Channels = append(contents.Channels, catalog.Channel{
			Name:       channelName(c),
			Listing:    catalog.Listing{Number: c + 1, StreamID: streamID(c)},
			Programmes: []func(from, to time.Time) []catalog.Programme{programmes},
		})
	}
	return catalog.New(catalog.Options{
		Contents:  func() *catalog.Contents { return contents },
		Cut:       func(context.Context, string, string, time.Time, time.Time) error { return errNoDVR },
		Published: func(string) (until time.Time, wait bool) { return time.Time{}, false },
	})
}

var errNoDVR = errors.New("the simulated origins record nothing")

// programmes returns those of a channel between two times. Each lasts an hour.
func programmes(from, to time.Time) (some []catalog.Programme) {
	for hour := range hoursOfEPG {
		start := birth.Add(time.Duration(hour-1) * time.Hour)
		end := start.Add(time.Hour)
		if start.Before(to) && end.After(from) {
			some = append(some, catalog.Programme{Title: fmt.Sprint("Match ", hour+1), Start: start, End: end})
		}
	}
	return some
}
