package admin

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"weir/encoder"
	"weir/internal/protocol/api"
	"weir/origin"
)

// An Encoder runs channels.
type Encoder interface {
	Status(channel string) (encoder.Status, bool)
	All() []encoder.Status
	// Outline is as [encoder.Encoder.Outline].
	Outline(detailed map[string]bool) (others []encoder.Status, resting map[encoder.State][]string)
	Definition(channel string) (api.Definition, error)
	Define(channel string, text []byte) error // as the config file would say it
	Forget(channel string) error              // undoes Define; an unknown channel is no error
	SetOnAir(channel string, on bool) error
	Extend(channel string, by time.Duration) error // moves the end of its event
	Times(channel string) (start, end time.Time)   // of its event, also if it has no input
	Preview(ctx context.Context, channel string, query url.Values) (api.Preview, error)
	Refresh(channel string) error // follows the origin, after a channel was ended, resumed or removed there
	Forgets() string              // why a restart forgets changes; "": they are kept
}

// encoderAPI reports what the encoder does, and adds, changes, starts and stops its channels.
type encoderAPI struct {
	encoder Encoder
	origin  *origin.Origin // nil: the node has none
}

// EncoderRoutes returns the API of a node that encodes and has no origin.
func EncoderRoutes(e Encoder) []Route {
	a := encoderAPI{encoder: e}
	return append(a.routes(), Route{"listChannels", a.list}, Route{"getChannel", a.show}, Route{"removeChannel", a.forget})
}

// routes are those that all encoders have.
func (a encoderAPI) routes() []Route {
	return []Route{
		{"getDefinition", a.definition},
		{"defineChannel", a.define},
		{"forgetChannel", a.forget},
		{"startChannel", a.setOnAir(true)},
		{"stopChannel", a.setOnAir(false)},
		{"extendEvent", a.extend},
		{"previewInput", a.preview},
	}
}

func (a encoderAPI) show(r *http.Request) (int, any, error) {
	c, err := a.channel(r.PathValue("channel"))
	if a.origin != nil {
		c.Stored = api.Seconds(a.origin.Stored(c.Name).Duration.Round(time.Second))
	}
	return http.StatusOK, c, err
}

func (a encoderAPI) definition(r *http.Request) (int, any, error) {
	d, err := a.encoder.Definition(r.PathValue("channel"))
	return http.StatusOK, d, err
}

func (a encoderAPI) define(r *http.Request) (int, any, error) {
	text, err := api.ReadText(r)
	if err != nil {
		return 0, nil, err
	}
	if err := a.accepts(r.PathValue("channel")); err != nil {
		return 0, nil, api.About("channel", err)
	}
	if err := a.encoder.Define(r.PathValue("channel"), text); err != nil {
		return 0, nil, err
	}
	return http.StatusOK, a.changed(r), nil
}

func (a encoderAPI) forget(r *http.Request) (int, any, error) {
	if err := a.encoder.Forget(r.PathValue("channel")); err != nil {
		return 0, nil, err
	}
	return a.now(r)
}

func (a encoderAPI) setOnAir(on bool) Call {
	return func(r *http.Request) (int, any, error) {
		if err := a.accepts(r.PathValue("channel")); err != nil && on {
			return 0, nil, err
		}
		if err := a.encoder.SetOnAir(r.PathValue("channel"), on); err != nil {
			return 0, nil, err
		}
		return http.StatusOK, a.changed(r), nil
	}
}

// now answers with the channel as it is after a change.
func (a encoderAPI) now(r *http.Request) (int, any, error) {
	return http.StatusOK, a.current(r.PathValue("channel")), nil
}

// changed returns a channel that was added, started or stopped, with a warning if a restart forgets that.
func (a encoderAPI) changed(r *http.Request) api.Channel {
	c := a.current(r.PathValue("channel"))
	c.Warning = a.encoder.Forgets()
	return c
}

func (a encoderAPI) current(name string) api.Channel {
	c, err := a.channel(name)
	if err != nil { // nothing is left of it
		c = api.Channel{Name: name, State: api.Removed, Renditions: []api.Rendition{}}
	}
	return c
}

// channel returns what the origin publishes under a name, and what the encoder does for it.
func (a encoderAPI) channel(name string) (api.Channel, error) {
	s, err := a.stream(name)
	e := a.one(name)
	if err != nil && e != nil { // nothing is published yet
		return unpublished(map[string]*api.Encoder{name: e})[0], nil
	}
	return a.withEvent(withEncoder(channelOf(s), e)), err
}

// withEncoder adds what the encoder does to a channel; e may be nil. A withdrawn on-demand channel shows as one that has
// published nothing yet.
func withEncoder(c api.Channel, e *api.Encoder) api.Channel {
	c.Encoder = e
	if e == nil || !e.OnDemand || c.State != api.Live && c.State != api.Waiting {
		return c
	}
	idle := e.State == string(encoder.Idle)
	if idle || !slices.ContainsFunc(c.Renditions, func(r api.Rendition) bool { return !r.Dead }) {
		c = api.Channel{Name: c.Name, State: api.Waiting, LastPush: c.LastPush, Bytes: c.Bytes, Refused: c.Refused,
			Renditions: []api.Rendition{}, Encoder: e}
	}
	if idle {
		c.State = api.Idle
	}
	return c
}

// stream returns what the origin publishes under a name.
func (a encoderAPI) stream(name string) (origin.StreamInfo, error) {
	if a.origin == nil {
		return origin.StreamInfo{}, api.Errorf(http.StatusNotFound, "no_such_channel", "there is no channel %.64q: name its inputs in the config file, or by weir channel add", name)
	}
	return a.origin.Stream(name)
}

// accepts returns why the origin would refuse a channel's uploads.
func (a encoderAPI) accepts(name string) error {
	s, _ := a.stream(name) // a channel that does not exist yet accepts them
	return CheckLive(name, s.State)
}

// CheckLive returns an error that says what to do about a channel that an operator has ended or removed.
func CheckLive(name string, state origin.State) error {
	switch state {
	case origin.StateEnded:
		return api.Errorf(http.StatusConflict, "channel_ended", "channel %s: it was ended: weir channel resume %[1]s continues it", name)
	case origin.StateRemoved:
		return api.Errorf(http.StatusGone, "channel_removed", "channel %s: it was removed, and its name is free when its media have expired (weir channel show %[1]s)", name)
	}
	return nil
}

// one returns what the encoder does for a channel; nil: nothing.
func (a encoderAPI) one(name string) *api.Encoder {
	s, ok := a.encoder.Status(name)
	if !ok {
		return nil
	}
	return encoderOf(&s)
}

// unpublished are the channels of which there is only an encoder.
func unpublished(all map[string]*api.Encoder) []api.Channel {
	out := []api.Channel{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		out = append(out, withEncoder(api.Channel{Name: name, State: api.Waiting, Renditions: []api.Rendition{}}, all[name]))
	}
	return out
}

func encoderOf(s *encoder.Status) *api.Encoder {
	e := &api.Encoder{
		State: string(s.State), OnDemand: s.OnDemand, Since: s.Since, Renditions: s.Renditions, FPS: s.Progress.FPS, Speed: s.Progress.Speed, Frames: s.Progress.Frames,
		Dropped: s.Progress.Dropped, Duplicated: s.Progress.Duplicated, Restarts: s.Restarts, Switches: s.Switches, Error: s.Error, Command: s.Command, Said: s.Said,
		Watermark: watermarkOf(s), Unmarked: s.Unmarked,
		Inputs: []api.Input{}, Event: eventOf(s.Start, s.End, s.State == encoder.OnAir),
	}
	for i, in := range s.Inputs {
		if i == s.Input {
			e.Input = in.Input
		}
		e.Inputs = append(e.Inputs, api.Input{Input: in.Input, State: in.State, Fault: in.Fault, Rate: in.Rate, Restarts: in.Restarts, Error: in.Error, Notes: in.Notes, Command: in.Command, Detector: in.Detector, Said: in.Said,
			Tracks: in.Tracks, Health: healthOf(&in)})
	}
	return e
}

// watermarkOf returns [api.Encoder.Watermark].
func watermarkOf(s *encoder.Status) string {
	switch {
	case s.Marked:
		return "on"
	case s.Unmarked != "":
		return "missing"
	case s.Watermark:
		return "waiting"
	}
	return ""
}

// healthOf returns an input's measurements; nil: it has none.
func healthOf(in *encoder.InputStatus) *api.Health {
	if !in.Measured() {
		return nil
	}
	h, r := &in.Health, &in.Repairs
	return &api.Health{
		Rate: h.BitRate, PCRJitter: api.Seconds(h.PCRJitter), Errors: in.Errors(), Packets: h.Packets, LostPackets: h.LostPackets, ScrambledPackets: h.Scrambled,
		LostDatagrams: h.LostDatagrams, LateDatagrams: h.LateDatagrams, SilenceAdded: api.Seconds(r.Silence), AudioDropped: api.Seconds(r.Dropped), Changes: r.Changes,
	}
}
