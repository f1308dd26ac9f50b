package channels

import (
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin/catalog"
	"weir/playlist"
)

// Relays returns the inputs of a channel that are titles of this service.
func (l *Lineup) Relays(name string) []catalog.Relayed {
	return relaysAmong(l.Config(), l.Settings(name).Input)
}

func relaysAmong(cfg *config.Origin, inputs []string) (all []catalog.Relayed) {
	for _, input := range inputs {
		if title := titleOf(cfg, input); title != "" {
			all = append(all, catalog.Relayed{Title: title, CatchUp: strings.Contains(input, title+"/"+playlist.SpanMark)})
		}
	}
	return all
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
