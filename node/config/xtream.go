package config

import (
	"cmp"
	"time"
)

// Xtream is the Xtream Codes API of an edge.
type Xtream struct {
	Serve    bool   `yaml:"serve" live:"true"`
	TimeZone string `yaml:"time_zone" kind:"text" live:"true"`

	// Implied says that Serve is the default of weir serve. Then the API takes no path from a route.
	Implied bool `yaml:"-" file:"serve" live:"true"`
}

// Zone returns the name of the time zone.
func (x *Xtream) Zone() string { return cmp.Or(x.TimeZone, "UTC") }

func (c *Edge) checkXtream(s *source) {
	if _, err := time.LoadLocation(c.Xtream.TimeZone); err != nil || c.Xtream.TimeZone == "Local" { // apps need its name
		s.badf("xtream.time_zone", "%q is not a time zone: allowed are UTC and names as Europe/Berlin", c.Xtream.TimeZone)
	}
	if c.Xtream.Serve && !c.Subscribers.On() {
		s.badf("xtream.serve", "only subscribers can log in to this API: set subscribers.secret_file")
	}
}
