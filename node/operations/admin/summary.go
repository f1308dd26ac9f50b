package admin

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"time"

	"weir/encoder"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/origin/catalog"
)

// WithSummaries returns routes about channels that add the status, problems and title to each channel, and whose list
// can be searched. listed returns what the catalogue says now.
func WithSummaries(routes []Route, listed func() Listings) []Route {
	var index restingIndex
	routes = withResponses(routes, func(_ *http.Request, response any) (any, error) {
		if c, ok := response.(api.Channel); ok {
			return summarize(c, listed().Of(c.Name), time.Now()), nil
		}
		return response, nil
	})
	return wrapped(routes, func(op *api.Operation, call Call) Call {
		if op.ID != "listChannels" {
			return call
		}
		return func(r *http.Request) (int, any, error) {
			found, err := findChannels(r, call, listed, &index)
			return http.StatusOK, found, err
		}
	})
}

// WithOutputs returns routes about channels that add the outputs to each channel.
func WithOutputs(routes []Route, of func(channel string) []api.Output) []Route {
	return withResponses(routes, func(_ *http.Request, response any) (any, error) {
		switch x := response.(type) {
		case api.Channel:
			x.Outputs = of(x.Name)
			return x, nil
		case channelList:
			for i, c := range x.Channels {
				x.Channels[i].Outputs = of(c.Name)
			}
		}
		return response, nil
	})
}

// withResponses returns routes whose responses pass through change, unless they are errors.
func withResponses(routes []Route, change func(r *http.Request, response any) (any, error)) []Route {
	return wrapped(routes, func(_ *api.Operation, call Call) Call {
		return func(r *http.Request) (int, any, error) {
			status, response, err := call(r)
			if err == nil {
				response, err = change(r, response)
			}
			return status, response, err
		}
	})
}

func summarize(c api.Channel, l catalog.Listing, now time.Time) api.Channel {
	c.Number, c.SubNumber, c.Hidden, c.Tags = l.Number, l.SubNumber, l.Hidden, l.Tags
	c.Logo = l.Image
	if l.Title != c.Name {
		c.Title = l.Title
	}
	c.Status = channelStatus(&c, now)
	c.SetProblems(append(problemsOf(&c, now), c.ProblemDetails...))
	if e := c.Encoder; e != nil && isSlow(e, now) && len(e.Renditions) == 0 { // a copy has the pace of its source
		c.Warnings = append(c.Warnings, fmt.Sprintf("its input arrives at %.2f times real time: check the source and its network", e.Speed))
	}
	return c
}

// isSlow reports whether an encoder that has had time to start is behind real time.
func isSlow(e *api.Encoder, now time.Time) bool {
	return e.State == string(encoder.OnAir) && e.Speed > 0 && e.Speed < 0.9 && now.Sub(e.Since) > 30*time.Second
}

// isQuiet reports whether a channel's uploads are overdue.
func isQuiet(c *api.Channel, now time.Time) bool {
	return !c.LastPush.IsZero() && now.Sub(c.LastPush) > max(3*c.TargetDuration.Duration(), 10*time.Second)
}

// channelStatus says in one word how a channel is.
func channelStatus(c *api.Channel, now time.Time) string {
	var own encoder.State
	if c.Encoder != nil {
		own = encoder.State(c.Encoder.State)
	}
	publishes := c.State == api.Live && len(c.Renditions) > 0 && c.GoneAt.IsZero() && !isQuiet(c, now)
	hasOthers := c.Failover != nil && slices.ContainsFunc(c.Failover.Encoders, func(p api.Push) bool { return p.Name != c.Failover.Encoders[0].Name })
	switch {
	case c.State == api.Ended, c.State == api.Removed, c.State == api.Idle:
		return c.State
	case own == encoder.Stopped && !(publishes && hasOthers):
		return api.Stopped
	case c.Complete, own == encoder.Ended && !publishes:
		return api.Ended
	case c.Refused != "":
		return api.Failing
	case publishes:
		return api.Live
	case own == encoder.Failing, isQuiet(c, now) && len(c.Renditions) > 0, c.Placement != nil && c.Placement.Problem != "":
		return api.Failing
	}
	return api.Waiting
}

// problemsOf returns what is wrong with a channel that has its status. docs/reference/operators-page.md lists the sentences.
func problemsOf(c *api.Channel, now time.Time) (all problem.List) {
	if c.Status != api.Live && c.Status != api.Failing {
		return nil
	}
	if c.Refused != "" { // all else follows from that
		return problem.List{problem.New(problem.ChannelRefused, "", "It is refused: "+c.Refused)}
	}
	add := func(applies bool, code problem.Code, subject, format string, args ...any) {
		if applies {
			all = append(all, problem.Newf(code, subject, format, args...))
		}
	}
	quiet := isQuiet(c, now) && len(c.Renditions) > 0
	add(quiet, problem.NoUpload, "", "No upload has come for %v.", now.Sub(c.LastPush).Round(time.Second))
	for _, r := range c.Renditions {
		add(r.Dead && !quiet, problem.RenditionStopped, r.Name, "Rendition %s has stopped.", r.Name)
	}
	if p := c.Placement; p != nil {
		add(p.Problem != "", problem.ChannelNotRunning, "", "It does not run: %s.", p.Problem)
	}
	if f := c.Failover; f != nil {
		if on := f.OnAir(); on != nil {
			add(f.OnBackup, problem.BackupEncoderOnAir, on.Name, "Backup encoder %s is on air.", cmp.Or(on.Name, "(no name)"))
		}
		add(f.BackupLost, problem.BackupEncoderLost, "", "No backup encoder is left.")
		for _, p := range f.Encoders {
			name := cmp.Or(p.Name, "(no name)")
			add(p.Health != api.Healthy && (p.Name != "" || !quiet), problem.EncoderUnhealthy, name+" "+p.Health, "Encoder %s is %s.", name, p.Health)
		}
	}
	if e := c.Encoder; e != nil {
		add(e.State == string(encoder.Failing), problem.EncoderFailing, sourceOf(e), "The encoder fails: %s", cmp.Or(e.Error, "no input works."))
		onAir := e.State == string(encoder.OnAir)
		add(isSlow(e, now) && len(e.Renditions) > 0, problem.EncoderSlow, "",
			"The encoder or its input is too slow: it runs at %.2f times real time.", e.Speed)
		add(e.Unmarked != "", problem.WatermarkMissing, "", "It is on air without its watermark: %s.", e.Unmarked)
		for i, in := range e.Inputs {
			add(onAir && in.Fault != "", problem.InputFaulty, strconv.Itoa(i+1)+" "+in.Fault, "Input %d is %s.", i+1, in.Fault)
			add(onAir && in.State == "on_air" && i > 0, problem.BackupInputOnAir, strconv.Itoa(i+1), "Backup input %d is on air.", i+1)
		}
	}
	for i, o := range c.Outputs {
		add(o.State == api.Failing, problem.OutputFailing, strconv.Itoa(i+1)+" "+serverOf(o.Target), "Output %d fails: %s.", i+1, o.Error)
	}
	return slices.Compact(all) // an encoder may push to both origins of a pair
}

// sourceOf returns the server of an encoder's first input, so that the channels of one server which fails are one problem.
func sourceOf(e *api.Encoder) string {
	if len(e.Inputs) == 0 {
		return ""
	}
	return serverOf(e.Inputs[0].Input)
}

// serverOf returns the host of a URL, or its scheme if it names no server. Each channel has its own multicast group.
func serverOf(address string) string {
	u, err := url.Parse(address)
	if err != nil { // it is a name
		return ""
	}
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil && ip.IsMulticast() {
		return u.Scheme
	}
	return cmp.Or(u.Hostname(), u.Scheme)
}
