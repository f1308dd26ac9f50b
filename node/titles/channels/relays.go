package channels

import (
	"net"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/node/config"
	"weir/origin/catalog"
	"weir/playlist"
)

// Relays returns the inputs of a channel that are titles of this service.
func (l *Lineup) Relays(name string) []catalog.Relayed {
	return l.relaysAmong(l.Settings(name).Input)
}

// RelayedTitles is Relays with the titles that IDs have now.
func (l *Lineup) RelayedTitles(name string) []string { return l.titlesOf(name, l.Relays(name)) }

// titlesOf returns the titles that these inputs of a channel name.
func (l *Lineup) titlesOf(name string, inputs []catalog.Relayed) (titles []string) {
	for _, input := range inputs {
		if input.StreamID != 0 && l.Catalog != nil {
			input.Title = l.Catalog.TitleOf(input.StreamID)
		}
		if input.Title != "" && input.Title != "/live/"+name {
			titles = append(titles, input.Title)
		}
	}
	return titles
}

func (l *Lineup) relaysAmong(inputs []string) (all []catalog.Relayed) {
	for _, input := range inputs {
		if m := httpURL.FindStringSubmatch(l.withoutSubPath(input)); m != nil && l.isOwnHost(m[1]) {
			if relayed, ok := relayedAt(m[2]); ok {
				all = append(all, relayed)
			}
		}
	}
	return all
}

var (
	// httpURL finds the host of an input, and its path with the query.
	httpURL = regexp.MustCompile(`(?i:https?)://(?:[^/@\s]*@)?([^/\s]+)(/[^\s|]*)`)
	// titleInPath finds a title, before which a token or a subscriber's link may stand.
	titleInPath = regexp.MustCompile(`^(?:/[ts]/[^/]+)?(/(?:live|vod)/[^/]+)/`)
	// idInPath finds the ID in a media URL of the Xtream Codes API.
	idInPath = regexp.MustCompile(`^(?:/(?:live|movie|series)|/timeshift/[^/?]+/[^/?]+)?/[^/?]+/[^/?]+/(\d+)(?:\.\w+)?(?:\?|$)|^/streaming/timeshift\.php\?(?:.*&)?stream=(\d+)`)
	// withoutID finds the paths that only look like those: weir's videos, and Tvheadend's channels.
	withoutID = regexp.MustCompile(`^/(?:vod/|stream/channel)`)
	// pastInURL finds the other ways to ask for catch-up.
	pastInURL = regexp.MustCompile(`^/timeshift/|/timeshift(?:_abs|_rel|\.php)|/[a-z]+-\d{9,}-\w+\.\w+(?:\?|$)|[?&]utc=`)
	// shortPath finds the channel in the catch-up URLs that leave out /live.
	shortPath = regexp.MustCompile(`^(?:/[ts]/[^/]+)?/([^/?]+)/[^/?]+(?:\?|$)`)
)

// relayedAt returns the title that this service has at a path with its query.
func relayedAt(path string) (r catalog.Relayed, ok bool) {
	r.CatchUp = pastInURL.MatchString(path)
	if m := idInPath.FindStringSubmatch(path); m != nil && !withoutID.MatchString(path) {
		r.StreamID, _ = strconv.Atoi(m[1] + m[2]) // one that is too large names nothing
		return r, r.StreamID != 0
	}
	if m := titleInPath.FindStringSubmatch(path); m != nil {
		r.Title = m[1]
		r.CatchUp = r.CatchUp || strings.HasPrefix(path[len(m[0]):], playlist.SpanMark)
	} else if m := shortPath.FindStringSubmatch(path); m != nil && r.CatchUp {
		r.Title = "/live/" + m[1]
	}
	return r, r.Title != ""
}

// EdgeConfig returns that of the edge in this process, or nil.
func (l *Lineup) EdgeConfig() *config.Edge {
	if l.Edge == nil {
		return nil
	}
	return l.Edge()
}

// withoutSubPath returns an input without the path that a proxy removes, if it begins with a public_url.
func (l *Lineup) withoutSubPath(input string) string {
	for _, site := range l.sites() {
		if rest, ok := strings.CutPrefix(input, site+"/"); ok && site != "" {
			return "http://" + net.JoinHostPort(hostOf(site), "80") + "/" + rest
		}
	}
	return input
}

// sites returns the public_url of the origin, and that of the edge in this process.
func (l *Lineup) sites() []string {
	sites := []string{l.Config().PublicURL}
	if e := l.EdgeConfig(); e != nil {
		sites = append(sites, e.PublicURL)
	}
	return sites
}

// isOwnHost reports whether a host, with any port, is this machine, its peer, or a name that viewers use.
func (l *Lineup) isOwnHost(authority string) bool {
	host := hostOf(authority)
	return config.Loopback(net.JoinHostPort(host, "0")) || slices.Contains(l.machineHosts(), host) ||
		slices.ContainsFunc(l.ownAddresses(), func(text string) bool { return hostOf(text) == host })
}

// ownAddresses returns the URLs, addresses and names that the config has for this service.
func (l *Lineup) ownAddresses() []string {
	cfg := l.Config()
	own := slices.Concat(l.sites(), []string{cfg.Catalog.URL, cfg.Listen}, cfg.Peer.Origins, cfg.TLS.ACME.Names)
	if e := l.EdgeConfig(); e != nil {
		own = append(own, e.TLS.ACME.Names...)
	}
	return own
}

// hostOf returns the host of a URL or an address, in lower case.
func hostOf(text string) string {
	if _, rest, ok := strings.Cut(text, "://"); ok {
		text, _, _ = strings.Cut(rest, "/")
	}
	return strings.ToLower((&url.URL{Host: text}).Hostname())
}

// machineHosts are the name and the addresses that this machine had at some time.
type machineHosts struct {
	all []string
	at  time.Time
}

func (l *Lineup) machineHosts() []string {
	if known := l.machine.Load(); known != nil && time.Since(known.at) < time.Minute {
		return known.all
	}
	name, _ := os.Hostname()       // without it, its addresses still count
	own, _ := net.InterfaceAddrs() // without them, the config's names still count
	all := []string{strings.ToLower(name)}
	for _, a := range own {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			all = append(all, prefix.Addr().String())
		}
	}
	l.machine.Store(&machineHosts{all, time.Now()})
	return all
}
