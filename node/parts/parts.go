// Package parts finds the titles that a title is made of. Encryption and territories pass from those to it.
package parts

import (
	"maps"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"weir/internal/transport/web"
	"weir/node/channels"
	"weir/node/config"
	"weir/origin/film"
	"weir/origin/fleet"
	"weir/origin/playout"
	"weir/origin/policy"
)

// Titles are those of an origin.
type Titles struct {
	Lineup  *channels.Lineup
	Playout *playout.Playout
	Library *film.Library
	Assets  fleet.LocalAssets
}

// Of returns the titles whose media a title has: the programmes of a schedule, the channel of an asset, and the inputs
// that are titles of this origin.
func (t Titles) Of(title string) (parts []string) {
	if name, ok := strings.CutPrefix(title, policy.Video); ok {
		channels := t.Lineup.Origin.CutFrom(name)
		if a, ok := t.Assets.Asset(name); ok {
			channels = append(channels, a.Channel)
		}
		for _, channel := range channels {
			parts = append(parts, policy.Channel+channel)
		}
		return parts
	}
	name := strings.TrimPrefix(title, policy.Channel)
	if t.Playout.Has(name) {
		return t.Playout.Aired(name)
	}
	for _, in := range t.Lineup.Settings(name).Input {
		if part := titleOf(t.Lineup.Config(), in); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

// titleOf returns the title of this service that an input names, or "".
func titleOf(cfg *config.Origin, input string) string {
	if m := titleInURL.FindStringSubmatch(withoutSubPath(cfg, input)); m != nil && isOwnHost(cfg, m[1]) {
		return m[2]
	}
	return ""
}

// withoutSubPath returns an input without the path that a proxy removes, if it begins with public_url.
func withoutSubPath(cfg *config.Origin, input string) string {
	subPath := web.PublicURL(cfg.PublicURL).Path()
	if rest, ok := strings.CutPrefix(input, cfg.PublicURL+"/"); ok {
		return strings.TrimSuffix(cfg.PublicURL, subPath) + "/" + rest
	}
	return input
}

// titleInURL finds the host and the title of an input. A token or a subscriber's link may lie between them.
var titleInURL = regexp.MustCompile(`(?i:https?)://(?:[^/@\s]*@)?([^/\s]+)(?:/[ts]/[^/\s]+)?(/(?:live|vod)/[^/\s]+)/`)

// isOwnHost reports whether a host, with any port, is this machine, its peer, or the name that viewers use.
func isOwnHost(cfg *config.Origin, authority string) bool {
	hostOf := func(text string) string {
		if _, rest, ok := strings.Cut(text, "://"); ok {
			text, _, _ = strings.Cut(rest, "/")
		}
		return strings.ToLower((&url.URL{Host: text}).Hostname())
	}
	host := hostOf(authority)
	own := slices.Concat([]string{cfg.PublicURL, cfg.Catalog.URL, cfg.Listen}, cfg.Peer.Origins, cfg.TLS.ACME.Names)
	return config.Loopback(net.JoinHostPort(host, "0")) || slices.ContainsFunc(own, func(text string) bool { return hostOf(text) == host })
}

// Composed returns those for which Of may return any, and the removed videos, which may have been episodes.
func (t Titles) Composed() (titles []string) {
	for _, name := range slices.Concat(t.Playout.Names(), t.Lineup.Added.Names(), slices.Collect(maps.Keys(t.Lineup.Config().Channels.InFile()))) {
		titles = append(titles, policy.Channel+name)
	}
	for _, name := range slices.Concat(t.Library.Removed(), t.Lineup.Origin.RemovedAssets()) {
		titles = append(titles, policy.Video+name)
	}
	for _, a := range t.Assets.Assets() {
		titles = append(titles, policy.Video+a.Asset)
	}
	return titles
}
