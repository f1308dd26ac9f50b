package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Check returns what is wrong with a config made in code: keys that contradict
// each other. Load has done it already.
func (c *Origin) Check() error {
	s := newSource("")
	c.check(s)
	return s.err()
}

// Check returns what is wrong with a config made in code: keys that contradict
// each other. Load has done it already.
func (c *Edge) Check() error {
	s := newSource("")
	c.check(s)
	return s.err()
}

func (c *Origin) check(s *source) {
	a := &c.Access
	switch {
	case a.Mode == AccessPullKey && a.KeysFile == "" && len(a.Keys) == 0:
		s.badf("access.mode", "pull-key needs access.keys_file (--pull-key FILE), whose lines are NAME SECRET")
	case a.Mode == AccessCIDR && len(a.CIDRs) == 0:
		s.badf("access.mode", "cidr needs access.cidrs, as in [10.0.0.0/8]")
	case a.Mode == AccessMTLS && (!c.TLS.On() || c.TLS.ClientCAFile == ""):
		s.badf("access.mode", "mtls needs tls.listen and tls.client_ca_file: the authority that signs the certificates of edges")
	case a.Mode != AccessPullKey && s.given("access.keys_file"):
		s.badf("access.keys_file", "contradicts access.mode %s: set access.mode to pull-key, or delete this key", a.Mode)
	case a.Mode != AccessCIDR && s.given("access.cidrs"):
		s.badf("access.cidrs", "contradicts access.mode %s: set access.mode to cidr, or delete this key", a.Mode)
	}
	c.checkPublic(s)
	c.checkNetwork(s)
	c.checkStorage(s)
	c.checkBackups(s)
	c.checkVOD(s)
	c.checkSchedules(s)
	c.checkCatalog(s)
	c.checkRights(s)
	c.Alerts.check(s)
	c.TLS.check(s, c.Ingest.RTMPS != "")
	c.TLS.checkACME(s, c.Listen, nil)
	s.checkListen(c.Listen, &c.TLS)
	s.checkProxies("proxy_protocol", c.Balancers)
	if !c.Ingest.Keyed() && !Loopback(c.Ingest.Address()) {
		s.badf("ingest.listen", "%s can be reached from other machines, and without publisher keys all of them could push: name a file of them in ingest.keys_file (--publish-key FILE), or listen on 127.0.0.1", c.Ingest.Listen)
	}
	if c.Ingest.MaxUpload > c.Store.Memory {
		if s.given("ingest.max_upload") {
			s.badf("ingest.max_upload", "%s contradicts store.memory %s, which has to hold it: allowed is up to that", c.Ingest.MaxUpload, c.Store.Memory)
		}
		c.Ingest.MaxUpload = c.Store.Memory // a default that yields to what was said
	}
	if m := c.Store.Max; m > 0 && m < 64*MiB {
		s.badf("store.max", "%s: allowed are 0B (all that the disk has) and 64MiB and more", m)
	}
	if c.Store.Max > 0 && c.Store.Dir == "" {
		s.badf("store.max", "%s needs a disk: name a directory in store.dir (--data DIR), or delete this key", c.Store.Max)
	}
	s.channel("channels.defaults", &c.Store, c.Channels.Defaults)
	s.budget("channels.defaults", c.Channels.Defaults, c.Store.Memory)
	for _, name := range c.Channels.unchecked(s) {
		if err := CheckChannelName(name); err != nil {
			s.badf("channels", "%v", err)
		}
		s.channel("channels."+name, &c.Store, c.Channels.Named[name])
		s.budget("channels."+name, c.Channels.Named[name], c.Store.Memory)
	}
	c.Channels.keepReplays(s)
	if !c.Ingest.Create && len(c.Channels.Named) == 0 {
		s.badf("ingest.create", "false contradicts channels, where no channel is named: no publisher could push anything")
	}
	if c.Ingest.Watch.Poll != DefaultOrigin().Ingest.Watch.Poll && c.Ingest.Watch.Dir == "" {
		s.warnf("ingest.watch.poll", "does nothing: no directory is watched while ingest.watch.dir is not given")
	}
	s.limits(c.Ingest.Publishers, c.Ingest.MaxUpload)
	c.checkEncoder(s)
	c.Admin.check(s, &c.TLS)
	c.checkPeer(s)
	c.checkFleet(s)
	c.DRM.check(s)
	s.apart(c.listeners()...)
}

func (s *source) channel(key string, store *Store, ch Channel) {
	dir := store.Dir
	// Errors name the keys that a channel sets itself, not those that it inherits.
	own := func(names ...string) bool {
		return s.file == "" || key == "channels.defaults" ||
			slices.ContainsFunc(names, func(name string) bool { return s.given(join(key, name)) })
	}
	if t := ch.TargetDuration; (t != 0 && t < time.Second || t%time.Second != 0) && own("target_duration") {
		s.badf(key+".target_duration", "%s: allowed are 0s (learn it from the encoder) and whole seconds from 1s to 60s", short(t))
	}
	// "The server MUST NOT remove a Media Segment … if the Playlist would be
	// shorter than three Target Durations" (RFC 8216 section 6.2.2).
	if ch.Window < 3*ch.TargetDuration && own("target_duration", "window") {
		s.badf(key+".window", "%s is less than three times target_duration %s: allowed is %s and more", short(ch.Window), short(ch.TargetDuration), short(3*ch.TargetDuration))
	}
	ofOrigins := s.encoder && s.lines[key+".dvr"] == settingsLayer
	if ch.DVR > 0 && dir == "" && own("dvr") && !ofOrigins {
		s.badf(key+".dvr", "%s needs a disk: name a directory in store.dir (--data DIR), or set 0s", short(ch.DVR))
	}
	switch {
	case ch.Archive == 0:
	case (dir == "" || !store.S3.On()) && own("archive"):
		s.badf(key+".archive", "%s needs a bucket and a disk: name them in store.s3 and store.dir (--data DIR), or set 0s", short(ch.Archive))
	case ch.Archive < 10*time.Minute && own("archive"):
		s.badf(key+".archive", "%s: allowed are 0s (no archive) and 10m and more", short(ch.Archive))
	case ch.Archive < ch.DVR && own("archive", "dvr"):
		s.badf(key+".archive", "%s contradicts dvr %s, which the disk keeps anyway: allowed are 0s and that and more", short(ch.Archive), short(ch.DVR))
	}
	if ch.DVRMax > 0 && dir == "" && own("dvr_max") {
		s.badf(key+".dvr_max", "%s needs a disk: name a directory in store.dir (--data DIR), or delete this key", ch.DVRMax)
	}
	if ch.DVRMax > 0 && ch.DVRMax < 16*MiB && own("dvr_max") {
		s.badf(key+".dvr_max", "%s: allowed are 0B (no bound of its own) and 16MiB and more", ch.DVRMax)
	}
	if ch.DVR > 0 && ch.DVR < ch.Window && own("dvr", "window") {
		s.badf(key+".dvr", "%s contradicts window %s, which is listed anyway: allowed are 0s and that and more", short(ch.DVR), short(ch.Window))
	}
	if ch.Retention < ch.Window && own("retention", "window") {
		s.badf(key+".retention", "%s contradicts window %s: what is listed must be kept, so allowed is that and more", short(ch.Retention), short(ch.Window))
	}
	s.lowLatency(key, ch, own)
	s.encoding(key, &ch, own)
	if own("renditions") {
		s.distinct(key+".renditions", ch.Renditions)
	}
	if own("encoders") {
		s.distinct(key+".encoders", ch.Encoders)
	}
}

// lowLatency checks the keys of parts and of blocking requests. own reports whether the channel sets one
// of these keys itself.
func (s *source) lowLatency(key string, ch Channel, own func(...string) bool) {
	if p := ch.PartTarget; p != 0 && p < 100*time.Millisecond && own("part_target") {
		s.badf(key+".part_target", "%s: allowed are 0s (learn it from the encoder) and 100ms to 5s", short(p))
	}
	if t := ch.TargetDuration; t > 0 && ch.PartTarget > t && own("part_target", "target_duration") {
		s.badf(key+".part_target", "%s contradicts target_duration %s: a part is no longer than its segment, so allowed is up to that", short(ch.PartTarget), short(t))
	}
	if ch.PartTarget > 0 && !ch.LowLatency && own("part_target", "low_latency") {
		s.warnf(key+".part_target", "does nothing: nothing is published by parts while %s is false", key+".low_latency")
	}
	// "If the wait is longer than three target durations": HLSbis 6.2.5.2.
	if t := ch.TargetDuration; t > 0 && ch.BlockFor > 3*t && own("block_for", "target_duration") {
		s.badf(key+".block_for", "%s is more than three times target_duration %s, when a player counts it as an error: allowed is up to %s", short(ch.BlockFor), short(t), short(3*t))
	}
	if b := ch.BlockFor; b != 0 && b < time.Second && own("block_for") {
		s.badf(key+".block_for", "%s is less than a segment takes: allowed are 0s (three target durations, 9s at most) and 1s and more", short(b))
	}
}

// distinct reports the names that a list has twice.
func (s *source) distinct(key string, names []string) {
	for i, name := range names {
		if j := slices.Index(names, name); j < i {
			s.badf(item(key, i), "%s is given twice, first as %s", name, item(key, j))
		}
	}
}

// budget checks a channel's share of the memory.
func (s *source) budget(key string, ch Channel, all Size) {
	if m := ch.Memory; m > all && (s.file == "" || key == "channels.defaults" || s.given(join(key, "memory"))) {
		s.badf(key+".memory", "%s contradicts store.memory %s, of which it is a part: allowed is up to that, and 0B for no bound of its own", m, all)
	} else if m != 0 && m < MiB {
		s.badf(key+".memory", "%s is less than a segment: allowed are 1MiB and more, and 0B for no bound of its own", m)
	}
}

// limits checks the limits in the keys file against the config.
func (s *source) limits(all []Publisher, most Size) {
	for _, p := range all {
		if p.MaxUpload > most {
			s.badf("ingest.keys_file", "publisher %s: max_upload=%s contradicts ingest.max_upload %s: allowed is up to that", p.Name, p.MaxUpload, most)
		}
	}
}

// Keyed reports whether publishers must show a key.
func (i *Ingest) Keyed() bool { return i.RequireKey || i.KeysFile != "" || len(i.Publishers) > 0 }

// Address is where ingest really listens: Listen, but without publisher keys
// and without a named address only this machine may push.
func (i *Ingest) Address() string { return i.reached(i.Listen) }

// reached returns where a listener of encoders really listens.
func (i *Ingest) reached(address string) string {
	if host, port, err := net.SplitHostPort(address); err == nil && host == "" && !i.Keyed() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return address
}

// RTMPAddress is where RTMP is really listened to, as [Ingest.Address]; "": nowhere.
func (i *Ingest) RTMPAddress() string { return i.reached(i.RTMP) }

// RTMPSAddress is likewise for RTMPS.
func (i *Ingest) RTMPSAddress() string { return i.reached(i.RTMPS) }

// SRTAddress is likewise for SRT.
func (i *Ingest) SRTAddress() string { return i.reached(i.SRT.Listen) }

func (c *Edge) check(s *source) {
	if len(c.Origins)+len(c.Routes) == 0 && c.source != nil {
		s.badf("origins", "no origin to ask: name at least one, as in [http://origin1:8080] (--origin URL)")
	}
	for i, u := range c.Origins {
		if j := slices.Index(c.Origins, u); j < i && u != "" {
			s.badf(item("origins", i), "%s is given twice, first as origins[%d]", u, j)
		}
	}
	if c.Cache.Young > c.Cache.Memory {
		s.badf("cache.young", "%s contradicts cache.memory %s, of which it is a part: allowed is up to that", c.Cache.Young, c.Cache.Memory)
	}
	if fits := c.Cache.Memory / 4; c.Cache.MaxObject > fits {
		if s.given("cache.max_object") {
			s.badf("cache.max_object", "%s contradicts cache.memory %s: allowed is up to a quarter of that, %s", c.Cache.MaxObject, c.Cache.Memory, fits)
		}
		c.Cache.MaxObject = fits // a default that yields to what was said
	}
	if fits := c.Cache.MaxObject; c.Cache.Slice > fits {
		if s.given("cache.slice") {
			s.badf("cache.slice", "%s contradicts cache.max_object %s: allowed is up to that", c.Cache.Slice, fits)
		}
		c.Cache.Slice = fits
	}
	c.checkProxy(s)
	if w := &c.Cache.Waiting; w.PerObject > w.All {
		if s.given("cache.waiting.per_object") {
			s.badf("cache.waiting.per_object", "%d contradicts cache.waiting.all %d, of which it is a part: allowed is up to that", w.PerObject, w.All)
		}
		w.PerObject = w.All
	}
	c.checkOrigins(s)
	c.checkNetwork(s)
	c.checkPlaylists(s)
	c.TLS.check(s, false)
	c.TLS.checkACME(s, c.Listen, &c.Cluster)
	if c.SharePort && c.TLS.ACME.On() && !c.Cluster.On() {
		s.warnf("tls.acme.names", "orders can fail with share_port: the CA may reach a process that does not know the challenge; join the processes in a cluster")
	}
	c.checkPublicName(s)
	s.checkListen(c.Listen, &c.TLS)
	s.checkProxies("proxy_protocol", c.Balancers)
	if c.SharePort && c.TLS.On() && c.TLS.HTTP3 {
		s.badf("tls.http3", "contradicts share_port: the system would hand packets to a process that does not have their connection whenever one starts or stops, or a viewer changes networks; set one of them to false")
	}
	c.checkCluster(s)
	c.checkSteering(s)
	c.checkZones(s)
	c.checkCDNs(s)
	c.Alerts.check(s)
	c.checkLog(s)
	c.Player.check(s)
	c.checkXtream(s)
	c.checkTokens(s)
	c.checkPublic(s)
	c.checkRoutes(s)
	c.checkIssue(s)
	c.checkClients(s)
	c.Admin.check(s, &c.TLS)
	all := []listener{{"listen", c.Listen}, {"tls.listen", c.TLS.Listen}, {"admin.listen", c.Admin.Listen}}
	if c.Cluster.On() {
		all = append(all, listener{"cluster.peers", c.Cluster.Peers}, listener{"cluster.bind", c.Cluster.Bind})
	}
	s.apart(all...)
	c.checkTiers(s)
}

func (c *Edge) checkProxy(s *source) {
	if c.PassesWrites() {
		return
	}
	usual := DefaultEdge().Proxy
	for _, k := range []struct {
		name  string
		usual bool // as in the manual, where it says nothing
	}{{"max_body", c.Proxy.MaxBody == usual.MaxBody}, {"cookies", c.Proxy.Cookies == usual.Cookies}} {
		if key := "proxy." + k.name; !k.usual && s.given(key) {
			s.warnf(key, "does nothing: only query all passes on what is not read from the cache")
		}
	}
}

func (c *Edge) checkPlaylists(s *source) {
	p := &c.Playlists
	if p.Hold > c.Fetch.HeadTimeout/2 {
		if s.given("playlists.hold") {
			s.badf("playlists.hold", "%s contradicts fetch.head_timeout %s: edges and viewers that wait for this edge would time out; allowed is up to half of that, %s",
				short(p.Hold), short(c.Fetch.HeadTimeout), short(c.Fetch.HeadTimeout/2))
		}
		p.Hold = c.Fetch.HeadTimeout / 2 // a default that yields to what was said
	}
	for _, name := range []string{"prefetch", "hold", "max_holds", "memory"} {
		if !p.Read && s.given("playlists."+name) {
			s.warnf("playlists."+name, "does nothing while playlists.read is false")
		}
	}
}

func (c *Edge) checkCluster(s *source) {
	cl := &c.Cluster
	if cl.On() && cl.SecretFile == "" && cl.Secret == "" && !(Loopback(cl.Bind) && Loopback(cl.Peers)) {
		s.badf("cluster.join", "a cluster that other machines can reach needs a secret all its edges share: name its file in cluster.secret_file (--cluster-key FILE)")
	}
	if cl.On() {
		if cl.Shield != "" && cl.Zone == "" {
			s.badf("cluster.shield", "%s gets requests before the origins from edges of other zones, and this edge names none: give it a cluster.zone", cl.Shield)
		}
		if c.SharePort && c.Name == "" {
			s.badf("name", "is missing: without it edges that share a port (share_port) would all be called by this machine and that port; give each its own (--name NAME)")
		}
		return
	}
	usual := DefaultEdge().Cluster
	for _, k := range []struct {
		name  string
		usual bool // as in the manual, where it says nothing
	}{
		{"bind", cl.Bind == usual.Bind}, {"advertise", false}, {"peers", cl.Peers == usual.Peers},
		{"advertise_peers", false}, {"zone", false}, {"shield", false}, {"weight", cl.Weight == usual.Weight},
	} {
		if key := k.name; !k.usual && s.given("cluster."+key) {
			s.warnf("cluster."+key, "does nothing: the cluster is off while neither cluster.secret_file nor cluster.join is given")
		}
	}
}

func (c *Edge) checkTokens(s *source) {
	t := &c.Tokens
	ids := map[string]int{}
	for i, k := range t.Keys {
		if j, twice := ids[k.ID]; twice && k.ID != "" {
			s.badf(item("tokens.keys", i), "id %s is given twice, first as tokens.keys[%d]", k.ID, j)
		}
		ids[k.ID] = i
	}
	for _, k := range t.DirKeys {
		if i, twice := ids[k.ID]; twice {
			s.badf("tokens.keys_dir", "id %s is given twice: by a file's name, and as %s", k.ID, item("tokens.keys", i))
		}
	}
	for i, k := range t.Keys {
		if k.Paths != nil && len(k.Paths) == 0 {
			s.badf(join(item("tokens.keys", i), "paths"), "is empty, with which the key opens nothing: name a path, or delete this key")
		}
	}
	for i, k := range t.KeySets {
		key := item("tokens.key_sets", i)
		if k.Paths != nil && len(k.Paths) == 0 {
			s.badf(join(key, "paths"), "is empty, with which the keys open nothing: name a path, or delete this key")
		}
		if k.URL == "" {
			if !s.given(join(key, "url")) { // else it is wrong, and reported
				s.badf(key, "url is missing: a key set is {url: https://login.example/.well-known/jwks.json, issuer: NAME}")
			}
			continue
		}
		u, err := url.Parse(k.URL)
		if err == nil && u.Scheme != "https" && !Loopback(net.JoinHostPort(u.Hostname(), "80")) {
			s.badf(join(key, "url"), "%s: an attacker on the network could replace the keys in the response: use https", k.URL)
		}
	}
	for key, given := range map[string]bool{"tokens.issuers": len(t.Issuers) > 0, "tokens.audience": t.Audience != "",
		"tokens.revoked_file": t.RevokedFile != ""} {
		if given && !t.On() && (key != "tokens.revoked_file" || !c.AnyTokens()) {
			s.badf(key, "does nothing without tokens.keys, and all viewers would be served: add a key, or delete this one")
		}
	}
}

func (c *Edge) checkClients(s *source) {
	l := &c.Clients
	if l.TokenRate > 0 && !c.Closed() {
		s.badf("clients.token_rate", "does nothing without tokens.keys: tokens are ignored then")
	}
	s.checkProxies("clients.trusted_proxies", l.TrustedProxies)
	if len(l.Exempt) > 0 && l.Connections == 0 && l.Rate == 0 && l.TokenRate == 0 {
		s.warnf("clients.exempt", "does nothing: none of clients.connections, clients.rate and clients.token_rate is set")
	}
	usual := DefaultEdge().Clients
	for _, k := range []struct {
		idle      bool // it does nothing, and says something else than the manual
		name, why string
	}{
		{l.Rate == 0 && l.Burst != usual.Burst, "burst", "clients.rate is 0, which is no bound"},
		{l.TokenRate == 0 && l.TokenBurst != usual.TokenBurst, "token_burst", "clients.token_rate is 0, which is no bound"},
		{len(l.TrustedProxies) == 0 && l.Forwarded != usual.Forwarded, "forwarded", "no proxy is trusted while clients.trusted_proxies is not given"},
	} {
		if key := "clients." + k.name; k.idle && s.given(key) {
			s.warnf(key, "does nothing: %s", k.why)
		}
	}
}

// checkProxies reports a list of trusted proxies that has every client in it.
func (s *source) checkProxies(key string, proxies []netip.Prefix) {
	for i, p := range proxies {
		if p.Bits() == 0 {
			s.badf(item(key, i), "%s includes all clients, and each could claim any address: list only your load balancers", p)
		}
	}
}

// Loopback reports whether only this machine can reach an address to listen on.
func Loopback(listen string) bool {
	host, _, err := net.SplitHostPort(listen)
	if err != nil {
		return false
	}
	a, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && a.IsLoopback()
}

type listener struct{ key, address string }

// apart reports two listeners on the same port.
func (s *source) apart(all ...listener) {
	for i, a := range all {
		for _, b := range all[:i] {
			ha, pa, errA := net.SplitHostPort(a.address)
			hb, pb, errB := net.SplitHostPort(b.address)
			if errors.Join(errA, errB) != nil || pa != pb || pa == "0" {
				continue
			}
			if ha == hb || wildcard(ha) || wildcard(hb) {
				s.badf(a.key, "%s takes the port of %s (%s): give it another", a.address, b.key, b.address)
			}
		}
	}
}

func wildcard(host string) bool {
	return strings.Trim(host, "0.:[]") == ""
}

func item(key string, i int) string { return key + "[" + strconv.Itoa(i) + "]" }

// Warnings are what an operator should know of a config that is right.
func (c *Origin) Warnings() []string {
	var w []string
	if !c.Ingest.Keyed() {
		w = append(w, fmt.Sprintf("no publisher key (ingest.keys_file, --publish-key): ingest listens on %s only, and any user of this machine may push", c.Ingest.Address()))
	}
	if key, how := exposure(c.Listen, &c.TLS, c.Balancers); key != "" && c.Public && c.Subscribers.On() {
		w = append(w, "access.mode is open: "+how+", and play without a subscription; use pull-key, cidr or mtls")
	}
	if c.Access.Mode == AccessMTLS && c.Listen != NoListener {
		w = append(w, "access.mode is mtls: a client at "+c.Listen+" (listen) shows no certificate and is refused; set listen: none to close it")
	}
	return w
}

// Warnings are what an operator should know of a config that is right.
func (c *Edge) Warnings() []string {
	w := append(c.routeWarnings(), c.hookWarnings()...)
	if c.Subscribers.Required() && c.SubscribersFile() == "" {
		w = append(w, "no state directory (cluster.state_dir): after a restart, subscribers can log in only once an origin responds")
	}
	if !c.Public && !c.Closed() && c.Hooks.Authorize == "" && len(c.Origins) > 0 {
		w = append(w, "no token key (tokens.keys, --token-key): any user of this machine may watch")
	}
	if c.OriginTLS.Insecure {
		w = append(w, "origin_tls.insecure: certificates of origins are not checked, so that an attacker on the network can pose as the origin; name its CA in origin_tls.ca_file instead")
	}
	return w
}

// LogConfig returns what is logged, and how.
func (c *Origin) LogConfig() Log { return c.Log }

// LogConfig returns what is logged, and how.
func (c *Edge) LogConfig() Log { return c.Log }

// MemoryConfig returns the key that media take their memory by, and its value.
func (c *Origin) MemoryConfig() (key string, size Size) { return "store.memory", c.Store.Memory }

// MemoryConfig returns the key that media take their memory by, and its value.
func (c *Edge) MemoryConfig() (key string, size Size) { return "cache.memory", c.Cache.Memory }
