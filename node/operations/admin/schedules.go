package admin

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/origin/catalog"
	"weir/origin/playout"
)

// nextAirings is how many programmes a channel's entry names after the one on air.
const nextAirings = 5

// Schedules is what the API needs to read and change the settings of scheduled channels.
type Schedules interface {
	// Get returns all but the status.
	Get(channel string) (_ api.ScheduledChannel, found bool)
	Set(ctx context.Context, channel string, r *api.ScheduleRequest) (created bool, err error)
	// Remove fails if the schedule has another version; "": any.
	Remove(ctx context.Context, channel, version string) error
}

// scheduleAPI lists, makes, changes and removes scheduled channels.
type scheduleAPI struct {
	playout   *playout.Playout
	schedules Schedules
	catalog   *catalog.Catalog
}

// ScheduleRoutes returns the API about the settings of scheduled channels.
func ScheduleRoutes(p *playout.Playout, s Schedules, c *catalog.Catalog) []Route {
	a := scheduleAPI{p, s, c}
	return []Route{
		{"listSchedules", a.list},
		{"getSchedule", a.show},
		{"setSchedule", a.set},
		{"removeSchedule", a.remove},
	}
}

func (a scheduleAPI) list(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	if err != nil {
		return 0, nil, err
	}
	overview := a.catalog.Overview()
	names, total := pageOf(p, a.playout.Names(), func(name string) string { return strings.ToLower(name + " " + overview.ChannelTitle(name)) })
	out := api.ScheduledChannels{Schedules: []api.ScheduledChannel{}, Total: total}
	for _, name := range names {
		if c, ok := a.get(name); ok {
			c.Schedule = nil
			out.Schedules = append(out.Schedules, withTitles(c, overview))
		}
	}
	return http.StatusOK, out, nil
}

func (a scheduleAPI) get(name string) (api.ScheduledChannel, bool) {
	c, found := a.schedules.Get(name)
	onAir, aired := scheduledChannel(a.playout, name)
	if aired {
		c.Status = *onAir.Schedule
	}
	return c, found && aired
}

func (a scheduleAPI) show(r *http.Request) (int, any, error) {
	c, ok := a.get(r.PathValue("channel"))
	if !ok {
		return 0, nil, api.NoSchedule(c.Name)
	}
	c = withTitles(c, a.catalog.Overview())
	c.Series = map[string]string{}
	for _, entry := range c.Schedule {
		if name := entry[strings.LastIndexByte(entry, ' ')+1:]; c.Titles[name] == "" {
			if episodes := a.catalog.Episodes(name); len(episodes) > 0 {
				c.Series[name] = episodes[0].Series
			}
		}
	}
	return http.StatusOK, c, nil
}

func withTitles(c api.ScheduledChannel, o catalog.Overview) api.ScheduledChannel {
	c.Title, c.Titles = o.ChannelTitle(c.Name), map[string]string{}
	add := func(name string) {
		if title := o.FilmTitle(name); title != "" {
			c.Titles[name] = title
		}
	}
	for _, entry := range c.Schedule {
		add(entry[strings.LastIndexByte(entry, ' ')+1:])
	}
	for _, a := range c.Status.Next {
		add(a.Programme)
	}
	if c.Status.Now != nil {
		add(c.Status.Now.Programme)
	}
	return c
}

func (a scheduleAPI) set(r *http.Request) (int, any, error) {
	var asked api.ScheduleRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	asked.Confirmed = api.IsConfirmed(r)
	created, err := a.schedules.Set(r.Context(), r.PathValue("channel"), &asked)
	if err != nil {
		return 0, nil, err
	}
	status, c, err := a.show(r)
	if created {
		status = http.StatusCreated
	}
	return status, c, err
}

func (a scheduleAPI) remove(r *http.Request) (int, any, error) {
	q, err := strictQuery(r, "version")
	if err != nil {
		return 0, nil, err
	}
	name := r.PathValue("channel")
	return http.StatusOK, api.RemovedSchedule{Removed: name}, a.schedules.Remove(r.Context(), name, q.Get("version"))
}

// WithSchedules returns the routes of [ChannelRoutes] with the scheduled channels among the others. They can show and
// remove those; [ScheduleRoutes] changes them.
func WithSchedules(routes []Route, p *playout.Playout, s Schedules) []Route {
	return wrapped(routes, func(op *api.Operation, call Call) Call {
		return func(r *http.Request) (int, any, error) {
			name := r.PathValue("channel")
			c, scheduled := scheduledChannel(p, name)
			switch {
			case op.ID == "listChannels":
				return listWithSchedules(r, call, p)
			case !scheduled:
				return call(r)
			case op.ID == "getChannel":
				return http.StatusOK, c, nil
			case op.ID == "listDateRanges":
				return http.StatusOK, api.DateRanges{DateRanges: []api.DateRange{}}, nil
			case op.Method() == http.MethodDelete: // an encoder's channel may have had the name before
				if status, answer, err := call(r); err == nil {
					return status, answer, nil
				}
			}
			if x, _ := s.Get(name); x.Source != api.SourceAPI {
				return 0, nil, api.Errorf(http.StatusConflict, "scheduled", "channel %s: it is made of stored programmes: change channels.%[1]s.schedule in the config file, and reload", name)
			} else if op.ID != "removeChannel" {
				return 0, nil, api.About("channel", api.Errorf(http.StatusConflict, "scheduled", "channel %s: it is made of stored programmes: change its schedule, or take another name", name))
			}
			return http.StatusOK, api.Channel{Name: name, State: api.Removed, Renditions: []api.Rendition{}}, s.Remove(r.Context(), name, "")
		}
	})
}

func listWithSchedules(r *http.Request, others Call, p *playout.Playout) (int, any, error) {
	status, answer, err := others(r)
	all, ok := answer.(channelList)
	if err != nil || !ok {
		return status, answer, err
	}
	all.Channels = slices.DeleteFunc(all.Channels, func(c api.Channel) bool { return p.Has(c.Name) })
	for status, names := range all.Resting {
		all.Resting[status] = slices.DeleteFunc(names, p.Has)
	}
	names := scopeOf(r).names
	if names == nil {
		names = p.Names()
	}
	for _, name := range names {
		if c, ok := scheduledChannel(p, name); ok {
			all.Channels = append(all.Channels, c)
		}
	}
	return status, all, nil
}

func scheduledChannel(p *playout.Playout, name string) (api.Channel, bool) {
	s, ok := p.Status(name)
	if !ok {
		return api.Channel{}, false
	}
	now := time.Now()
	c := api.Channel{Name: name, State: api.Live, TargetDuration: api.Seconds(s.TargetDuration), Since: s.Since, LastPush: s.Published, Renditions: []api.Rendition{},
		Schedule: &api.Schedule{Next: []api.Airing{}, Changes: s.Changes, Warnings: s.Warnings.Texts()}}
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
