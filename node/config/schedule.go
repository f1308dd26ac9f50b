package config

import (
	"cmp"
	"encoding/json"
	"reflect"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/origin/playout"
)

// usualScheduled is how long the segments of a scheduled channel are where segment_duration does not say.
const usualScheduled = 6 * time.Second

// Playout is what a channel that is made of stored programmes plays.
type Playout struct {
	Schedule        []string      `yaml:"schedule" kind:"text" words:"true" live:"true"`
	TimeZone        string        `yaml:"time_zone" kind:"text" live:"true"`
	SegmentDuration time.Duration `yaml:"segment_duration" min:"0s" max:"30s"`
}

// Scheduled returns the channels that have a schedule, of a config that has passed its check.
func (c *Origin) Scheduled() map[string]playout.Channel {
	all := map[string]playout.Channel{}
	for name, ch := range c.Channels.notable() {
		if len(ch.Schedule) > 0 {
			all[name] = c.scheduleOf(ch)
		}
	}
	return all
}

// ScheduleOf returns one of [Origin.Scheduled].
func (c *Origin) ScheduleOf(name string) (playout.Channel, bool) {
	ch, _ := c.Channels.Entry(name)
	return c.scheduleOf(&ch), len(ch.Schedule) > 0 && c.Channels.IsInFile(name)
}

func (c *Origin) scheduleOf(ch *Channel) playout.Channel {
	x := playout.Channel{Zone: cmp.Or(ch.TimeZone, c.Catalog.TimeZone), Segment: cmp.Or(ch.SegmentDuration, usualScheduled), Window: ch.Window, Retention: ch.Retention, DVR: ch.DVR}
	for _, text := range ch.Schedule {
		e, _ := playout.ParseEntry(text) // checked
		x.Schedule = append(x.Schedule, e)
	}
	return x
}

// ReadSchedule checks a request of the API as if the config file had its keys under the channel, and returns the result.
// Its error names the fields.
func (c *Origin) ReadSchedule(name string, r *api.ScheduleRequest) (playout.Channel, error) {
	if len(r.Schedule) == 0 {
		return playout.Channel{}, api.Invalid("schedule", "needs at least one video or asset")
	}
	keys := map[string]any{"schedule": r.Schedule}
	if r.TimeZone != nil && *r.TimeZone != "" {
		keys["time_zone"] = r.TimeZone
	}
	for key, d := range map[string]*api.Seconds{"segment_duration": r.SegmentDuration, "window": r.Window, "retention": r.Retention, "dvr": r.DVR} {
		if d != nil {
			keys[key] = d.Duration().String()
		}
	}
	inherited, _ := c.Channels.Entry(name)
	into := struct {
		Channel Channel `yaml:"channel"`
	}{inherited}
	text, _ := json.Marshal(map[string]any{"channel": keys}) // they are texts
	s, ch := newSource("request"), &into.Channel
	s.root = reflect.TypeOf(into)
	decode(text, &into, s)
	if len(s.bad) == 0 {
		ch.Archive = 0 // a schedule has none that its dvr could contradict
		s.channel("channel", &c.Store, *ch)
		s.playout("channel", &ch.Playout, &inherited.Playout)
	}
	var fields []api.FieldError
	var texts []string
	for _, p := range s.bad[:min(len(s.bad), 20)] {
		f := api.FieldError{Field: strings.TrimPrefix(p.Key, "channel."), Text: p.Text}
		fields, texts = append(fields, f), append(texts, f.Error())
	}
	if len(fields) > 0 {
		return playout.Channel{}, api.WithFields(api.BadRequest("channel %s: %s", name, strings.Join(texts, "; ")), fields...)
	}
	return c.scheduleOf(ch), nil
}

func (c *Origin) checkSchedules(s *source) {
	if len(c.Channels.Defaults.Schedule) > 0 {
		s.badf("channels.defaults.schedule", "a schedule belongs to one channel: move it to channels.NAME.schedule")
		return
	}
	s.playout("channels.defaults", &c.Channels.Defaults.Playout, &Playout{})
	for _, name := range c.Channels.unchecked(s) {
		key, ch := "channels."+name, c.Channels.Named[name]
		s.playout(key, &ch.Playout, &c.Channels.Defaults.Playout)
		switch {
		case len(ch.Schedule) == 0:
		case len(ch.Input) > 0:
			s.badf(key+".schedule", "contradicts input: a channel is made of stored programmes or by an encoder, so delete one of the two")
		case !ch.OnAir:
			s.badf(key+".on_air", "false stops encoders, and the channel has a schedule: delete the schedule to take it off the air, or set true")
		case c.Store.Dir == "":
			s.badf(key+".schedule", "needs a disk, to remember what it has aired: name a directory in store.dir (--data DIR)")
		}
	}
}

// playout checks the keys of a channel, but for those that it has inherited.
func (s *source) playout(key string, p, inherited *Playout) {
	if _, err := time.LoadLocation(p.TimeZone); (err != nil || p.TimeZone == "Local") && p.TimeZone != inherited.TimeZone {
		s.badf(key+".time_zone", "%q is not a time zone: allowed are UTC and names as Europe/Berlin", p.TimeZone)
	}
	if d := p.SegmentDuration; d%time.Second != 0 && d != inherited.SegmentDuration {
		s.badf(key+".segment_duration", "%s: allowed are whole seconds from 1s to %s", short(d), short(playout.MaxSegment))
	}
	daily, taken := 0, map[playout.Entry]string{}
	for i, text := range p.Schedule {
		at := item(key+".schedule", i)
		if !s.given(at) { // one entry, without a list
			at = key + ".schedule"
		}
		e, err := playout.ParseEntry(text)
		when := playout.Entry{Date: e.Date, Time: e.Time}
		switch {
		case err != nil:
			s.badf(at, "%v", err)
		case e.Time == "":
		case taken[when] != "":
			s.badf(at, "%s has that time already: delete or move one of the two", taken[when])
		case e.Date == "":
			daily++
		}
		taken[when] = e.Programme
	}
	if daily > playout.MaxDaily {
		s.badf(key+".schedule", "%d entries have a time of day: allowed are %d, and any number without one", daily, playout.MaxDaily)
	}
}
