package api

// Pages returns what an admin listener serves beside the API: the operator's page, and the debug pages. They are no
// promise, so the OpenAPI document leaves them out.
func Pages() Section {
	return Section{Name: "Pages", On: OnAll, Operations: []Operation{
		// The page's files hold no data, and must load so that the page can ask for a token.
		{ID: "page", Route: "GET /{$}", Summary: "Get the operator's page, or the list of paths",
			Allow: Anyone, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "page/file", Route: "GET /page/{file}", Summary: "Get a file of that page",
			Allow: Anyone, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "page/live", Route: "GET /page/live/", On: OnOrigin | OnEdge, Summary: "Preview a channel",
			Allow: Watchers, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "page/vod", Route: "GET /page/vod/", On: OnOrigin | OnEdge, Summary: "Preview a video",
			Allow: Watchers, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "debug", Route: "GET /debug/{$}", Summary: "List the paths",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "debug/config", Route: "GET /debug/config", Summary: "Get the config in force",
			Allow: Private, Redact: URLPaths, Audit: Silent, Forward: Nowhere},
		{ID: "debug/streams", Route: "GET /debug/streams", On: OnOrigin, Summary: "Show the origin's streams",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "debug/cache", Route: "GET /debug/cache", On: OnEdge, Summary: "Show the cache's use",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "debug/cluster", Route: "GET /debug/cluster", On: OnEdge, Summary: "Show the cluster's members",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "debug/overload", Route: "GET /debug/overload", On: OnEdge, Summary: "Show the edge's load",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "debug/playlists", Route: "GET /debug/playlists", On: OnEdge, Summary: "Show the playlists that the edge follows",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "pprof", Route: "GET /debug/pprof/", Summary: "Get a profile of the process",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "pprof/cmdline", Route: "GET /debug/pprof/cmdline", Summary: "Get the command line",
			Allow: Readers, Redact: Arguments, Audit: Silent, Forward: Nowhere},
		{ID: "pprof/profile", Route: "GET /debug/pprof/profile", Summary: "Profile the use of processors",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "pprof/symbol", Route: "GET /debug/pprof/symbol", Summary: "Look up program counters",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere},
		{ID: "pprof/trace", Route: "GET /debug/pprof/trace", Summary: "Trace the process",
			Allow: Readers, Redact: Nothing, Audit: Silent, Forward: Nowhere},
	}}
}
