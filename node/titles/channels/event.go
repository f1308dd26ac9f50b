package channels

import (
	"encoding/json"
	"net/http"
	"time"

	"weir/encoder/added"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/operations/admin"
	"weir/origin/catalog"
)

// A Plan has the times of an event in Unix seconds, as its settings have them. Either may be 0.
type Plan struct {
	Start   int64 `json:"start,omitempty"`
	End     int64 `json:"end,omitempty"`
	Stopped bool  `json:"stopped,omitempty"`
}

func planOf(c *config.Channel) (p Plan) {
	if start, _ := config.Date(c.Start); !start.IsZero() { // both were checked
		p.Start, p.Stopped = start.Unix(), !c.OnAir
	}
	if end, _ := config.Date(c.End); !end.IsZero() {
		p.End = end.Unix()
	}
	return p
}

// EventOf returns a channel's plan with what operators have done by the API.
func (l *Lineup) EventOf(name string, p Plan) (e catalog.Event) {
	if p.Start != 0 {
		e.Start, e.Stopped = time.Unix(p.Start, 0), p.Stopped || l.Added.IsStopped(name)
	}
	if p.End != 0 {
		e.End = l.extended(name, time.Unix(p.End, 0))
	}
	return e
}

// Times returns when a channel's event starts, and when it ends with its extra time. Either may be zero.
func (l *Lineup) Times(name string) (start, end time.Time) {
	e := l.EventOf(name, planOf(new(l.Settings(name))))
	return e.Start, e.End
}

// extended returns when an event ends whose settings have this end.
func (l *Lineup) extended(name string, planned time.Time) time.Time {
	if x := l.Added.ExtraTime(name); !planned.IsZero() && x.Planned.Unix() == planned.Unix() {
		return x.End
	}
	return planned
}

// withExtraTime returns a channel's settings with the end that is in force.
func (l *Lineup) withExtraTime(name string, c config.Channel) config.Channel {
	planned, _ := config.Date(c.End) // it was checked
	if end := l.extended(name, planned); !end.Equal(planned) {
		c.End = dateText(end)
	}
	return c
}

func dateText(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Times implements [admin.Encoder].
func (t *Transcoder) Times(name string) (start, end time.Time) { return t.lineup.Times(name) }

// Extend implements [admin.Encoder].
func (t *Transcoder) Extend(name string, by time.Duration) error {
	l := t.lineup
	if err := admin.CheckLive(name, l.state(name)); err != nil {
		return err
	}
	if _, ok := l.defined(name); ok {
		return t.after(l.extendDefinition(name, by), name)
	}
	return t.after(l.extendConfigured(name, by), name)
}

// extendDefinition changes the end among the settings of a channel of the API.
func (l *Lineup) extendDefinition(name string, by time.Duration) error {
	return l.Added.Update(name, func(string) (json.RawMessage, error) {
		own, err := api.DecodeSettings(l.Added.Definition(name))
		if err != nil {
			return nil, err
		}
		end, err := laterEnd(name, l.endOf(name), by)
		own["end"] = dateText(end)
		return jsonOf(own), err
	})
}

// extendConfigured stores the end beside the config file, which weir never writes.
func (l *Lineup) extendConfigured(name string, by time.Duration) error {
	was := l.endOf(name)
	if was.IsZero() && l.Catalog != nil { // it may be in the config file of another node of the fleet
		was = l.Catalog.Event(name).End
	}
	end, err := laterEnd(name, was, by)
	if err != nil {
		return err
	}
	x := added.ExtraTime{Planned: was.UTC(), End: end.UTC()}
	if before := l.Added.ExtraTime(name); before.End.Equal(was) {
		x.Planned = before.Planned
	}
	return l.Added.SetExtraTime(name, x)
}

// endOf returns when a channel's event ends by what this node has; zero: it has no end.
func (l *Lineup) endOf(name string) time.Time {
	_, end := l.Times(name)
	return end
}

// laterEnd returns the end after extra time. That counts from now if the end has passed.
func laterEnd(name string, end time.Time, by time.Duration) (time.Time, error) {
	if end.IsZero() {
		return end, api.Errorf(http.StatusConflict, "no_end", "channel %.64q: there is no event with an end of that name, so nothing cuts it (weir channel set NAME end=TIME)", name)
	}
	if now := time.Now(); now.After(end) {
		end = now
	}
	return end.Add(by).Truncate(time.Second), nil
}
