package api

import (
	"context"
	"net/http"
)

// CountAssets returns how many videos and how many assets there are.
func (c *Client) CountAssets(ctx context.Context) (videos, assets int, err error) {
	var a Assets
	_, err = c.request(ctx, http.MethodGet, AssetsPath+"?limit=1", nil, &a)
	return max(0, a.Total-a.AllAssets), a.AllAssets, err
}
