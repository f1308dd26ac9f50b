package config

import (
	"fmt"
	"time"
)

// HasDefaultMax reports whether store.max is the bound of weir serve, of which the operator may not know.
func (c *Origin) HasDefaultMax() bool {
	return c.source != nil && c.source.serve && c.Store.Max > 0 && !c.source.given("store.max")
}

const raiseMax = "raise it under Settings, or with weir settings set origin.store.max=SIZE"

// DVRWarnings says that the default store.max may cut a DVR that is longer than the default one.
func (c *Origin) DVRWarnings(dvr time.Duration) []string {
	if !c.HasDefaultMax() || dvr <= c.Channels.Defaults.DVR {
		return nil
	}
	lasts := (time.Duration(c.Store.Max/(5e6/8)) * time.Second).Round(time.Hour)
	return []string{fmt.Sprintf("dvr: viewers may get less than %s, since the DVR of all channels together is limited to %s, which is about %s at 5 Mbit/s: %s",
		short(dvr), c.Store.Max, short(lasts), raiseMax)}
}
