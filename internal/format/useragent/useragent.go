// Package useragent names the device of a User-Agent for people.
//
// It promises only a guess: clients choose that text, so nothing may be decided by it.
package useragent

import (
	"cmp"
	"strings"

	"github.com/mileusna/useragent"
)

// televisions have a part of a User-Agent, and its device. The library takes them for Linux, Android or a Mac.
var televisions = []struct{ part, name string }{
	{"Tizen", "a Samsung TV"}, {"Web0S", "an LG TV"}, {"; AFT", "a Fire TV"}, {"CrKey", "a Chromecast"}, {"Apple TV", "an Apple TV"},
}

// Device returns a short name, such as "Firefox on Windows" or "TiviMate/5.1 on Android".
func Device(agent string) string {
	parsed := useragent.Parse(agent)
	if system := systemOf(parsed); system != "" {
		return appOf(parsed) + " on " + system
	}
	return appOf(parsed)
}

func systemOf(agent useragent.UserAgent) string {
	for _, tv := range televisions {
		if strings.Contains(agent.String, tv.part) {
			return tv.name
		}
	}
	switch agent.OS {
	case useragent.IOS:
		return "an " + agent.Device
	case useragent.MacOS:
		return "a Mac"
	}
	return agent.OS
}

func appOf(agent useragent.UserAgent) string {
	if strings.HasPrefix(agent.String, "Mozilla/") {
		// The library returns the whole text where it finds no name. All engines that descend from WebKit say Safari.
		if agent.Name == agent.String || strings.Contains(agent.Name, useragent.Safari) && !agent.IsIOS() && !agent.IsMacOS() {
			return "A browser"
		}
		return agent.Name
	}
	app, _, _ := strings.Cut(agent.String, " (")
	if product, _, _ := strings.Cut(app, " "); strings.Contains(product, "/") {
		return product
	}
	return cmp.Or(app, "An unknown app")
}
