package admin

import (
	"context"
	"net/http"

	"weir/internal/protocol/api"
)

// A ClusterService shows the cluster of an edge.
type ClusterService interface {
	Cluster(ctx context.Context) api.Cluster
	Owner(url string) (api.Ownership, error) // of what a URL requests
	Keys() api.Keys                          // the cluster's secrets, by their marks
}

// ClusterRoutes returns the API about a cluster of edges.
func ClusterRoutes(s ClusterService) []Route {
	owner := func(r *http.Request) (int, any, error) {
		url := r.URL.Query().Get("url")
		if url == "" {
			return 0, nil, api.BadRequest("url is missing: ?url=/live/news/index.m3u8, a path or a URL, percent-encoded where it has a query")
		}
		return okWith(s.Owner(url))
	}
	return []Route{
		{"getCluster", func(r *http.Request) (int, any, error) { return http.StatusOK, s.Cluster(r.Context()), nil }},
		{"getOwner", owner},
		{"listClusterKeys", func(*http.Request) (int, any, error) { return http.StatusOK, s.Keys(), nil }},
	}
}
