package config

import (
	"fmt"

	"weir/origin/territories"
)

// A Right says where some channels and videos may be watched, and whether they are free to all.
type Right struct {
	Channels  []string `yaml:"channels" kind:"name" words:"true"`
	Videos    []string `yaml:"videos" kind:"name" words:"true"`
	Countries []string `yaml:"countries" kind:"name" words:"true"`
	Free      bool     `yaml:"free"`
}

// RightsByTitle returns all that a checked config says of rights, by titles such as /live/news.
func (c *Origin) RightsByTitle() map[string]territories.Setting {
	all := map[string]territories.Setting{}
	for _, r := range c.Rights {
		setting, _ := territories.ParseSetting(r.Countries, r.Free) // it has been checked
		for _, name := range r.Channels {
			all["/live/"+name] = setting
		}
		for _, name := range r.Videos {
			all["/vod/"+name] = setting
		}
	}
	return all
}

func (c *Origin) checkRights(s *source) {
	named := map[[2]string]string{}
	for i, r := range c.Rights {
		key := fmt.Sprintf("rights[%d]", i)
		switch _, err := territories.ParseSetting(r.Countries, r.Free); {
		case err != nil:
			s.badf(key, "countries: %v", err)
		case len(r.Channels)+len(r.Videos) == 0:
			s.badf(key, "names no title: give it channels or videos")
		case len(r.Countries) == 0 && !r.Free:
			s.badf(key, "does nothing: give it countries, or free: true")
		}
		check := func(kind string, names []string) {
			for _, name := range names {
				if other := named[[2]string{kind, name}]; other != "" {
					s.badf(key, "%s %s is in %s too: give each title once", kind, name, other)
				} else if !channelName.MatchString(name) {
					s.badf(key, "%q is not the name of a %s: allowed are 1 to 64 of a-z, 0-9, _ and -", name, kind)
				}
				named[[2]string{kind, name}] = key
			}
		}
		check("channel", r.Channels)
		check("video", r.Videos)
	}
}
