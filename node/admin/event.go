package admin

import (
	"cmp"
	"net/http"
	"time"

	"weir/encoder"
	"weir/internal/protocol/api"
)

// warnBeforeEnd is how long before its end an event is one that ends soon.
const warnBeforeEnd = 10 * time.Minute

// eventOf returns the times of a channel; nil: it has none.
func eventOf(s *encoder.Status) *api.Event {
	if s.Start.IsZero() && s.End.IsZero() {
		return nil
	}
	endsSoon := s.State == encoder.OnAir && !s.End.IsZero() && time.Until(s.End) < warnBeforeEnd
	return &api.Event{Start: s.Start.UTC(), End: s.End.UTC(), EndsSoon: endsSoon}
}

func endsSoon(c *api.Channel) bool {
	return c.Encoder != nil && c.Encoder.Event != nil && c.Encoder.Event.EndsSoon
}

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
