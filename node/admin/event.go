package admin

import (
	"cmp"
	"encoding/base64"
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
	name := r.PathValue("channel")
	p, ok := a.encoder.Preview(name, r.URL.Query().Get("after"))
	if !ok && a.one(name) == nil { // else FFmpeg is still being looked for
		return 0, nil, api.Errorf(http.StatusNotFound, "no_input", "channel %.64q: weir reads no input for it here", name)
	}
	out := api.Preview{Input: p.Input, Next: p.Next, Tracks: []api.PreviewTrack{}}
	text := base64.StdEncoding.EncodeToString
	for _, t := range p.Tracks {
		out.Tracks = append(out.Tracks, api.PreviewTrack{Kind: t.Kind, Codec: t.Codec, Init: text(t.Init), Media: text(t.Media)})
	}
	return http.StatusOK, out, nil
}
