package origin

import (
	"net/http"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/preamble"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/recording"
)

// Ingest serves encoders at /ingest/{channel}/{path} and /ingest/k/{key}/{channel}/{path}, as
// interface 2 of DASH-IF Live Media Ingest 1.2 specifies. PUT and POST both upload a file and
// replace what was pushed to the path before; GET and HEAD return it. DELETE hides it from
// the encoder or, with the field Media-End, ends an event.
func (o *Origin) Ingest() web.Handler { return o.receiver }

// LocalIngest is [Origin.Ingest] for callers within this process, such as the one that watches a
// folder. It needs no publisher key and applies no limits of a publisher. No path has a key in it,
// so that a channel may be called "k".
func (o *Origin) LocalIngest() web.Handler { return o.receiver.Local("folder", false) }

// EncoderIngest is [Origin.LocalIngest] for the encoder that this process runs. It may create any channel.
func (o *Origin) EncoderIngest() web.Handler { return o.receiver.Local("encoder", true) }

// BeforeBody authenticates a request to [Origin.Ingest] and checks its path, method and headers. It
// is for wire.NetOptions.BeforeBody, so that a challenge is sent before the upload (RFC 9110
// 10.1.1). [Origin.Ingest] does not repeat the checks.
func (o *Origin) BeforeBody(req *web.Request) error { return o.receiver.BeforeBody(req) }

// LastPublished returns when the rendition whose playlist is pushed at path last published a
// segment, be it before a restart of the origin; zero: never.
func (o *Origin) LastPublished(channel, path string) (at time.Time) {
	if c := o.channel(channel); c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		at = c.in.LastPublished(path)
		if s := c.switcher.Source(""); s != nil {
			at = sequence.Later(at, s.In.LastPublished(path))
		}
	}
	return at
}

// ingested is the origin as its [ingest.Receiver] sees it. It implements [ingest.Channels].
type ingested struct{ o *Origin }

func (d ingested) Has(name string) bool { return d.o.channel(name) != nil }

func (d ingested) CheckOpen(name string) error { return d.o.checkOpen(name) }

func (d ingested) CheckNew(t ingest.Target) error {
	return d.o.checkNewChannel(t, *d.o.channels.Load())
}

func (d ingested) Find(t ingest.Target, create bool) (_ *ingest.Channel, err error) {
	c := d.o.channel(t.Channel)
	if c == nil && create {
		c, err = d.o.create(t)
	}
	switch {
	case c == nil:
		return nil, err
	case t.Source == "" && !c.switched.Load():
		return c.in, nil
	}
	return d.o.source(c, t, create)
}

func (d ingested) Finish(name string, end time.Time) (err error) {
	if c := d.o.channel(name); c != nil && c.switched.Load() {
		_, err = d.o.command(pair.Command{Verb: pair.Finish, Channel: name, At: end})
	}
	return err
}

// source returns what takes in the uploads of t's encoder to c; nil if there is none and create is false.
func (reg *registry) source(c *channel, t ingest.Target, create bool) (*ingest.Channel, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.switcher.Source(t.Source); s != nil {
		return s.In, nil
	}
	now := time.Now()
	switch {
	case !create:
		return nil, nil
	case c.yielded():
		return nil, errMoved(c.name, "it has gone to another origin")
	case c.pub.Status().Closed || c.in.State() != StateLive:
		return c.in, nil // which takes nothing
	case c.switcher == nil:
		c.beginSwitching(recording.Air{}, len(c.pub.Store.ByPath)+c.pub.Store.Uploading+len(c.pub.Renditions()) > 0, now)
	case len(c.switcher.Sources) >= preamble.MaxEncoders:
		return nil, response.Errorf(http.StatusServiceUnavailable, ingest.ReasonChannels, "channel %s: it has %d encoders already: the name of one is free an hour after its last push", c.name, preamble.MaxEncoders)
	}
	hidden := reg.newHidden(c, t.Source, now)
	c.switcher.Add(t.Source, hidden.in, hidden, now)
	hidden.pub.Log.Info("encoder starts to push", "publisher", t.Publisher)
	return hidden.in, nil
}
