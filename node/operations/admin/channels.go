package admin

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/encoder"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/playlist"
)

// channelAPI lists, ends, resumes and removes channels, switches their encoders and adds date ranges.
type channelAPI struct{ encoderAPI }

// ChannelRoutes returns the API about the channels of an origin, and about what its encoder does.
func ChannelRoutes(o *origin.Origin, e Encoder) []Route {
	a := channelAPI{encoderAPI{e, o}}
	return append(a.routes(), []Route{
		{"listChannels", a.list},
		{"getChannel", a.show},
		{"removeChannel", a.remove},
		{"endChannel", a.do(a.end)},
		{"resumeChannel", a.do(a.resume)},
		{"switchEncoder", a.switchEncoder},
		{"listDateRanges", a.ranges},
		{"addDateRange", a.addRange},
	}...)
}

// remove removes a channel, and what the API has the encoder do for it.
func (a channelAPI) remove(r *http.Request) (int, any, error) {
	remove := a.origin.Remove
	if r.URL.Query().Get("force") == "true" {
		remove = a.origin.ForceRemove
	}
	return a.do(func(_ *origin.Origin, name string) error { return a.removeBy(remove, name) })(r)
}

func (a channelAPI) removeBy(remove func(string) error, name string) error {
	_, encoded := a.encoder.Status(name)
	if err := a.encoder.Forget(name); err != nil {
		return err
	}
	err := remove(name)
	if encoded && errors.Is(err, origin.ErrNoChannel) { // it may be removed before anything was published
		err = nil
	}
	return cmp.Or(err, a.encoder.Refresh(name))
}

// end ends a channel, and what the encoder does for it.
func (a channelAPI) end(o *origin.Origin, name string) error {
	return a.follow(name, false, o.End(name))
}

// resume undoes end.
func (a channelAPI) resume(o *origin.Origin, name string) error {
	return a.follow(name, true, o.Resume(name))
}

// follow starts or stops the encoder with its channel. Where it has none, or the config file says otherwise, the
// channel's state alone changes.
// err is the origin's result.
func (a channelAPI) follow(name string, on bool, err error) error {
	if unpublished := errors.Is(err, origin.ErrNoChannel) && a.one(name) != nil; err != nil && !unpublished {
		return err
	}
	err = a.encoder.SetOnAir(name, on)
	if status := web.StatusOf(err); err == nil || status != http.StatusNotFound && status != http.StatusConflict {
		return err
	}
	if err := a.encoder.Refresh(name); err != nil {
		return err
	}
	if reason := web.ReasonOf(err); reason == "no_input" || reason == "configured" {
		return nil
	}
	if s, encoded := a.encoder.Status(name); on && encoded && s.State == encoder.Stopped {
		return err // the records have refused, and still keep it stopped
	}
	return nil
}

// do returns a call that does f to a channel, and answers with its state after that.
func (a channelAPI) do(f func(*origin.Origin, string) error) Call {
	return func(r *http.Request) (int, any, error) {
		name := r.PathValue("channel")
		if err := f(a.origin, name); err != nil {
			return 0, nil, err
		}
		return a.now(r)
	}
}

func channelOf(s origin.StreamInfo) api.Channel {
	c := api.Channel{
		Name: s.Channel, State: s.State.String(), StateSince: s.StateSince, GoneAt: s.GoneAt, Complete: s.Ended,
		TargetDuration: api.Seconds(s.TargetDuration), LowLatency: s.PartTarget > 0, PartTarget: api.Seconds(s.PartTarget), Since: s.Since, LastPush: s.LastPush, Bytes: s.Bytes,
		Renditions: []api.Rendition{}, Failover: failoverOf(&s), Role: s.Role, Refused: s.Refused,
	}
	for _, w := range s.Warnings {
		if w.Rendition != "" {
			w.Text = "rendition " + w.Rendition + ": " + w.Text
		}
		c.Warnings = append(c.Warnings, w.Text)
	}
	for _, r := range s.Renditions {
		c.Renditions = append(c.Renditions, api.Rendition{
			Name: r.Name, Codecs: r.Codecs, Height: r.Height, First: r.First, Last: r.Last, Gaps: r.Gaps, Bandwidth: r.Bandwidth,
			Average: r.Average, Parts: r.Parts, Latency: latency(r.Ends), Pending: r.Pending, Waiting: r.Waiting, LastPublished: r.LastPublished, Dead: r.Dead,
		})
	}
	return c
}

// latency returns how far the end of a rendition is behind now; the clock of an encoder may be ahead.
func latency(ends time.Time) api.Seconds {
	if ends.IsZero() {
		return 0
	}
	return api.Seconds(max(0, time.Since(ends).Round(time.Millisecond)))
}

func (a channelAPI) ranges(r *http.Request) (int, any, error) {
	list, err := a.origin.DateRanges(r.PathValue("channel"))
	out := api.DateRanges{DateRanges: []api.DateRange{}}
	for i := range list {
		out.DateRanges = append(out.DateRanges, rangeOf(&list[i]))
	}
	return http.StatusOK, out, err
}

func (a channelAPI) addRange(r *http.Request) (int, any, error) {
	var asked api.DateRange
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	d, err := playlistRange(&asked)
	if err != nil {
		return 0, nil, err
	}
	all, created, err := a.origin.AddDateRange(r.PathValue("channel"), d)
	status := http.StatusOK
	if created {
		status = http.StatusCreated
	}
	return status, rangeOf(&all), err
}

// rangeOf returns a date range as the API has it.
func rangeOf(d *playlist.DateRange) api.DateRange {
	out := api.DateRange{
		ID: d.ID, Class: d.Class, Start: d.Start, End: d.End, Duration: (*api.Seconds)(d.Duration), Planned: (*api.Seconds)(d.Planned),
		EndOnNext: d.EndOnNext, Cue: d.Cue, SCTE35Cmd: d.SCTE35Cmd, SCTE35Out: d.SCTE35Out, SCTE35In: d.SCTE35In,
	}
	for _, x := range d.X {
		if out.X == nil {
			out.X = map[string]any{}
		}
		out.X[x.Name] = valueOf(x.Value)
	}
	return out
}

// playlistRange returns the date range that a request describes.
func playlistRange(a *api.DateRange) (playlist.DateRange, error) {
	d := playlist.DateRange{
		ID: a.ID, Class: a.Class, Start: a.Start, End: a.End, Duration: (*time.Duration)(a.Duration), Planned: (*time.Duration)(a.Planned),
		EndOnNext: a.EndOnNext, Cue: a.Cue, SCTE35Cmd: a.SCTE35Cmd, SCTE35Out: a.SCTE35Out, SCTE35In: a.SCTE35In,
	}
	for _, name := range slices.Sorted(maps.Keys(a.X)) {
		value, err := attributeOf(a.X[name])
		if err != nil {
			return d, api.BadRequest("x: %.40q: %w", name, err)
		}
		d.X = append(d.X, playlist.Attribute{Name: name, Value: value})
	}
	return d, nil
}

// valueOf returns an attribute's value for JSON: see [api.DateRange]. written is its form in a
// playlist.
func valueOf(written string) any {
	text, quoted := strings.CutPrefix(written, `"`)
	if quoted {
		text = strings.TrimSuffix(text, `"`)
		if isHex(text) {
			return written
		}
		return text
	}
	if f, err := strconv.ParseFloat(written, 64); err == nil && !isHex(written) {
		if json.Valid([]byte(written)) {
			return json.Number(written)
		}
		return f
	}
	return written
}

// attributeOf is the inverse of valueOf.
func attributeOf(v any) (written string, err error) {
	switch v := v.(type) {
	case string:
		if strings.HasPrefix(v, `"`) || isHex(v) {
			return v, nil
		}
		return `"` + v + `"`, nil
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64), nil
	}
	return "", errors.New("a value must be text or a number")
}

func isHex(s string) bool { return strings.HasPrefix(s, "0x") || strings.HasPrefix(s, "0X") }
