package useragent

import (
	"slices"
	"strings"
)

// A Kind is one of a few classes of devices. The history of viewers stores these names.
type Kind string

// The kinds.
const (
	TV       Kind = "tv" // also a stick, a box or a console
	Phone    Kind = "phone"
	Tablet   Kind = "tablet"
	Computer Kind = "computer"
	IPTVApp  Kind = "iptv app" // or a media player or a recorder, on any device
	Other    Kind = "other"
)

// signs have parts of User-Agents, in lower case. The first kind that has a match holds.
var signs = []struct {
	kind  Kind
	parts []string
}{
	{IPTVApp, []string{"iptv", "tivimate", "smarters", "ott navigator", "ottnavigator", "ott-", "ottplay", "televizo", "perfect player",
		"sparkle", "implayer", "kodi", "vlc", "mpv", "lavf", "gstreamer", "tvheadend", "enigma", "plex", "jellyfin", "emby", "channelsdvr"}},
	{TV, []string{"tizen", "web0s", "webos", "; aft", "crkey", "chromecast", "apple tv", "appletv", "tvos", "roku", "smart-tv", "smarttv",
		"hbbtv", "android tv", "androidtv", "googletv", " tv ", " tv;", " tv)", "bravia", "vidaa", "shield", "mibox", "stbapp", "playstation", "xbox"}},
	{Tablet, []string{"ipad", "tablet", "; kf", "; sm-t", "; sm-x"}},
	{Phone, []string{"iphone", "ipod", "mobile"}},
	{Computer, []string{"windows", "macintosh", "x11"}},
}

// KindOf returns the kind of a device, or "" without a User-Agent.
func KindOf(agent string) Kind {
	if agent == "" {
		return ""
	}
	agent = strings.ToLower(agent)
	for _, s := range signs {
		if slices.ContainsFunc(s.parts, func(part string) bool { return strings.Contains(agent, part) }) {
			return s.kind
		}
	}
	if strings.HasPrefix(agent, "mozilla/") && strings.Contains(agent, "android") { // on a phone, browsers say Mobile
		return Tablet
	}
	return Other
}
