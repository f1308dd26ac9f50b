// Package useragent names the device of a User-Agent for people.
//
// It promises only a guess: clients choose that text, so nothing may be decided by it.
package useragent

import (
	"cmp"
	"strings"
)

// A sign is a part of a User-Agent, and what it stands for.
type sign struct{ part, name string }

// firstOf returns the name of the first sign that a text has. Browsers also name those that they descend from.
func firstOf(text string, signs ...sign) string {
	for _, s := range signs {
		if strings.Contains(text, s.part) {
			return s.name
		}
	}
	return ""
}

// Device returns a short name, such as "Firefox on Windows" or "TiviMate/5.1 on Android".
func Device(agent string) string {
	system := firstOf(agent, sign{"Tizen", "a Samsung TV"}, sign{"Web0S", "an LG TV"}, sign{"; AFT", "a Fire TV"}, sign{"CrKey", "a Chromecast"},
		sign{"Apple TV", "an Apple TV"}, sign{"iPhone", "an iPhone"}, sign{"iPad", "an iPad"}, sign{"Android", "Android"},
		sign{"Windows", "Windows"}, sign{"Macintosh", "a Mac"}, sign{"CrOS", "ChromeOS"}, sign{"Linux", "Linux"})
	app, _, _ := strings.Cut(agent, " (")
	if strings.HasPrefix(agent, "Mozilla/") {
		app = cmp.Or(firstOf(agent, sign{"Edg", "Edge"}, sign{"OPR/", "Opera"}, sign{"SamsungBrowser/", "Samsung Internet"}, sign{"Firefox/", "Firefox"},
			sign{"FxiOS/", "Firefox"}, sign{"Chrome/", "Chrome"}, sign{"CriOS/", "Chrome"}, sign{"Mac OS X", "Safari"}), "A browser")
	} else if product, _, _ := strings.Cut(app, " "); strings.Contains(product, "/") {
		app = product
	}
	app = cmp.Or(app, "An unknown app")
	if system == "" {
		return app
	}
	return app + " on " + system
}
