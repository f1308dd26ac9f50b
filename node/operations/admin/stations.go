package admin

import (
	"net/http"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/origin/catalog"
)

// channelsByEPG returns the channels that a request's parameter epg chooses.
func channelsByEPG(r *http.Request, o catalog.Overview) ([]catalog.Item, error) {
	switch which := r.URL.Query().Get("epg"); which {
	case "":
		return o.Channels(), nil
	case "missing":
		return slices.DeleteFunc(slices.Clone(o.Channels()), func(c catalog.Item) bool { return !o.Match(c.Name).Missing }), nil
	case "by_name":
		return slices.DeleteFunc(slices.Clone(o.Channels()), func(c catalog.Item) bool { return o.Match(c.Name).ByName == nil }), nil
	default:
		return nil, api.BadRequest("epg: %.40q is not allowed: allowed are missing and by_name", which)
	}
}

// stationOf returns nil for nil.
func stationOf(s *catalog.Station) *api.Station {
	if s == nil {
		return nil
	}
	return &api.Station{GuideID: s.ID, Title: s.Title()}
}

func (a catalogAPI) stations(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	if err != nil {
		return 0, nil, err
	}
	page, total := pageOf(p, a.catalog.Overview().Stations(r.URL.Query().Get("like")), func(s *catalog.Station) string {
		return strings.ToLower(s.ID + " " + strings.Join(s.Names, " "))
	})
	out := api.Stations{Stations: []api.Station{}, Total: total}
	for _, s := range page {
		out.Stations = append(out.Stations, *stationOf(s))
	}
	return http.StatusOK, out, nil
}
