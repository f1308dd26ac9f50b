package admin

import (
	"cmp"
	"net/http"
	"time"

	"weir/internal/protocol/api"
)

// warnBeforeEnd is how long before its end an event is one that ends soon.
const warnBeforeEnd = 10 * time.Minute

// eventOf returns the event of a channel that has these times; nil: it has none.
func eventOf(start, end time.Time, onAir bool) *api.Event {
	if start.IsZero() && end.IsZero() {
		return nil
	}
	endsSoon := onAir && time.Now().Before(end) && time.Until(end) < warnBeforeEnd
	return &api.Event{Start: start.UTC(), End: end.UTC(), EndsSoon: endsSoon}
}

// withEvent adds its event to a channel that an external encoder pushes.
func (a encoderAPI) withEvent(c api.Channel) api.Channel {
	if c.Encoder == nil && a.encoder != nil {
		start, end := a.encoder.Times(c.Name)
		c.Event = eventOf(start, end, channelStatus(&c, time.Now()) == api.Live)
	}
	return c
}

func endsSoon(c *api.Channel) bool { return c.Times() != nil && c.Times().EndsSoon }

func (a encoderAPI) extend(r *http.Request) (int, any, error) {
	var asked api.ExtendRequest
	text, err := api.ReadText(r)
	if err == nil && len(text) > 0 {
		err = api.Decode(text, &asked)
	}
	if err != nil {
		return 0, nil, err
	}
	by := cmp.Or(asked.By.Duration(), api.UsualExtraTime)
	if by < time.Second || by > api.MaxExtraTime {
		return 0, nil, api.Invalid("by", "allowed are 1 s to 24 h; to end the event now, use weir channel end")
	}
	if err := a.encoder.Extend(r.PathValue("channel"), by); err != nil {
		return 0, nil, err
	}
	return http.StatusOK, a.changed(r), nil
}

func (a encoderAPI) preview(r *http.Request) (int, any, error) {
	query := r.URL.Query()
	if as := query.Get("as"); as != "" && as != api.AsPicture {
		return 0, nil, api.Invalid("as", "allowed is %s", api.AsPicture)
	}
	p, err := a.encoder.Preview(r.Context(), r.PathValue("channel"), query)
	return http.StatusOK, p, err
}
