package admin

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/api"
	"weir/origin/playout"
)

// nextAirings is how many programmes a channel's entry names after the one on air.
const nextAirings = 5

// WithSchedules returns the routes of [ChannelRoutes] with the scheduled channels among the others. Only the config
// file changes those.
func WithSchedules(routes []Route, p *playout.Playout) []Route {
	one := api.ChannelsPath + "/{channel}"
	out := slices.Clone(routes)
	for i, route := range routes {
		out[i].calls = maps.Clone(route.calls)
		for method, call := range route.calls {
			out[i].calls[method] = func(r *http.Request) (int, any, error) {
				name := r.PathValue("channel")
				c, scheduled := scheduledChannel(p, name)
				switch get := method == http.MethodGet; {
				case get && route.path == api.ChannelsPath:
					return listWithSchedules(r, call, p)
				case !scheduled:
					return call(r)
				case get && route.path == one:
					return http.StatusOK, c, nil
				case get && route.path == one+"/dateranges":
					return http.StatusOK, api.DateRanges{DateRanges: []api.DateRange{}}, nil
				case method == http.MethodDelete: // an encoder's channel may have had the name before
					if status, answer, err := call(r); err == nil {
						return status, answer, nil
					}
				}
				return 0, nil, api.Errorf(http.StatusConflict, "scheduled", "channel %s: it is made of stored programmes: change channels.%[1]s.schedule in the config file, and reload", name)
			}
		}
	}
	return out
}

func listWithSchedules(r *http.Request, others Call, p *playout.Playout) (int, any, error) {
	status, answer, err := others(r)
	all, ok := answer.(api.Channels)
	if err != nil || !ok {
		return status, answer, err
	}
	all.Channels = slices.DeleteFunc(all.Channels, func(c api.Channel) bool { return p.Has(c.Name) })
	for _, name := range p.Names() {
		if c, ok := scheduledChannel(p, name); ok {
			all.Channels = append(all.Channels, c)
		}
	}
	slices.SortFunc(all.Channels, func(a, b api.Channel) int { return strings.Compare(a.Name, b.Name) })
	return status, all, nil
}

func scheduledChannel(p *playout.Playout, name string) (api.Channel, bool) {
	s, ok := p.Status(name)
	if !ok {
		return api.Channel{}, false
	}
	now := time.Now()
	c := api.Channel{Name: name, State: api.Live, TargetDuration: api.Seconds(s.TargetDuration), Since: s.Since, LastPush: s.Published, Renditions: []api.Rendition{},
		Schedule: &api.Schedule{Next: []api.Airing{}, Changes: s.Changes, Warnings: s.Warnings}}
	for _, r := range s.Renditions {
		c.Renditions = append(c.Renditions, api.Rendition{Name: r.Name, Codecs: r.Codecs, Bandwidth: r.Bandwidth, First: s.First, Last: s.Last, LastPublished: s.Published})
	}
	for _, a := range p.Airings(name, now, now.AddDate(0, 0, 7), 1+nextAirings) {
		if x := api.Airing(a); a.Start.After(now) {
			c.Schedule.Next = append(c.Schedule.Next, x)
		} else {
			c.Schedule.Now = &x
		}
	}
	return c, true
}
