package edgenode

import (
	"cmp"
	"time"

	"weir/cache"
	"weir/edge"
	"weir/edge/keys"
	"weir/node/config"
	"weir/token"
)

func verifierSettingsOf(c *config.Edge) keys.VerifierSettings {
	s := keys.VerifierSettings{Off: !c.Tokens.On(), Token: c.Tokens.Options()}
	s.Token.Memo = max(token.DefaultMemo, c.Limits.Connections) // a viewer has a token and a connection
	for _, k := range c.Tokens.KeySets {
		s.KeySets = append(s.KeySets, keys.KeySet{URL: k.URL, Issuer: k.Issuer, Paths: k.Paths,
			Copy: cmp.Or(k.Copy, c.KeySetFile(k.URL)), MakeDir: k.Copy == ""})
	}
	return s
}

func signerSettingsOf(c *config.Edge) keys.SignerSettings {
	s := keys.SignerSettings{Key: c.Issue.Key.Key, Issuer: c.Issue.Issuer, Audience: c.Tokens.Audience}
	for _, client := range c.Issue.Clients {
		s.Clients = append(s.Clients, keys.Client(client))
	}
	return s
}

// clusterSecrets returns the secret that is used, and those that are accepted beside it.
func clusterSecrets(c *config.Cluster) (secret []byte, accept [][]byte) {
	if c.Secret == "" {
		return nil, nil
	}
	for _, s := range c.Accept {
		accept = append(accept, []byte(s))
	}
	return []byte(c.Secret), accept
}

// edgeOptions returns what the config says of how viewers are served. The parts are missing.
func edgeOptions(cfg *config.Edge) edge.Options {
	return edge.Options{
		QueryAll:        cfg.Query == config.QueryAll,
		CORSOrigins:     cfg.CORS.Origins,
		PublicKeys:      cfg.DRM.Public || cfg.Hooks.Authorize != "",
		SliceOver:       int64(min(cfg.Cache.SliceOver, cfg.Cache.MaxObject)),
		Slice:           int64(cfg.Cache.Slice),
		HideCacheStatus: !cfg.CacheStatus,
		HonourRequests:  cfg.Cache.RequestDirectives == config.DirectivesHonour,
		DropCookies:     cfg.Proxy.Cookies == config.CookiesDrop,
		HideVia:         !cfg.Fetch.Via,
		HopTimeout:      cfg.Fetch.PeerTimeout,
		OriginTimeout:   cfg.Fetch.HeadTimeout,
		BlockTimeout:    cfg.Fetch.BlockTimeout,
		Fallback:        cfg.Fetch.Fallback,
		Hedge:           cfg.Fetch.HedgeDelay(),
		Probe:           edge.Probe(cfg.Fetch.Probe),
		Sessions:        2 * cfg.Limits.Connections,
		Packed:          int64(min(64*config.MiB, cfg.Cache.Memory/16)),
	}
}

// awareOptions returns what the config says of how playlists are read.
func awareOptions(p *config.Playlists) edge.AwareOptions {
	return edge.AwareOptions{NoPrefetch: !p.Prefetch, Hold: cmp.Or(p.Hold, -1), MaxHolds: p.MaxHolds, Bytes: int64(p.Memory)} // a hold of 0 is none
}

// cacheOptions returns what the config says of the cache.
func cacheOptions(cfg *config.Edge) cache.Options {
	return cache.Options{
		Bytes:     int64(cfg.Cache.Memory),
		Young:     int64(cfg.Cache.Young),
		Shares:    cache.Shares{Live: cfg.Cache.Shares.Live, Recorded: cfg.Cache.Shares.Recorded, Other: cfg.Cache.Shares.Other},
		Disk:      cacheDisk(cfg.Cache.Disk),
		MaxObject: int64(cfg.Cache.MaxObject),
		Limits:    staleLimits(cfg.Cache.Stale),

		MaxWaiters:   cfg.Cache.Waiting.All,
		MaxFollowers: cfg.Cache.Waiting.PerObject,
		MaxParked:    int64(cfg.Cache.Waiting.Memory),

		FillTimeout: max(cfg.Fetch.BlockTimeout, cfg.Fetch.HeadTimeout, cfg.Fetch.StallTimeout) + cfg.Fetch.PeerTimeout + 3*time.Second,
	}
}

// cacheDisk returns the cache's disk tier; nil: there is none.
func cacheDisk(d config.Disk) *cache.Disk {
	if d.Dir == "" {
		return nil
	}
	return &cache.Disk{Dir: d.Dir, Max: int64(d.Max), KeepFree: int64(d.KeepFree)}
}

// staleLimits returns how long stale objects may be served. In the config 0 is not at all, for the
// cache it is the default.
func staleLimits(s config.Stale) map[cache.Class]cache.Limits {
	of := func(revalidate, onError time.Duration) cache.Limits {
		if revalidate == 0 {
			revalidate = -1
		}
		if onError == 0 {
			onError = -1
		}
		return cache.Limits{StaleWhileRevalidate: revalidate, StaleIfError: onError}
	}
	media := of(s.Media, s.MediaOnError)
	return map[cache.Class]cache.Limits{
		cache.Playlist: of(s.Playlists, s.PlaylistsOnError),
		cache.Segment:  media,
		cache.Init:     media,
		cache.Other:    of(s.Other, s.OtherOnError),
	}
}
