package demo

import (
	"fmt"
	"time"

	"weir/internal/protocol/api"
	"weir/node"
	"weir/node/config"
)

// An encoder is a part that pushes the channel to every origin: weir's encoder with FFmpeg, or else the clip.
type encoder struct {
	*part
	first  runner
	admin  string      // address of its admin listener; "": it is the clip
	office *api.Client // nil: it is the clip
}

// addClip adds an encoder that loops the clip. A lone origin's has no name.
func (s *stage) addClip(name string, o Options) {
	c := &clip{name: name, key: s.publish, origins: s.origins, low: o.LowLatency, log: o.Log}
	s.encoders = append(s.encoders, &encoder{part: newPart(name, func() (runner, error) { return c, nil }), first: c})
}

// addEncoder adds an encoder that runs FFmpeg.
func (s *stage) addEncoder(name string, o Options) (err error) {
	c := config.DefaultOrigin()
	encode(c, o)
	c.Encoder.Name, c.Encoder.Key = name, s.publish
	for _, x := range s.origins {
		c.Encoder.Origins = append(c.Encoder.Origins, "http://"+x.config.Ingest.Listen)
	}
	c.Admin.Listen, c.Admin.Token = s.free(9170+len(s.encoders)), s.admin
	c.Drain = config.Drain{Timeout: drainTimeout}
	e := &encoder{admin: c.Admin.Listen, part: newPart(name, func() (runner, error) {
		n, err := node.NewEncoder(node.Options[config.Origin]{Config: c, Log: o.Log.With("node", "encoder-"+name), Version: o.Version})
		if err != nil {
			return nil, fmt.Errorf("the demo's encoder %s: %w", name, err)
		}
		return n, nil
	})}
	if e.office, err = api.New(api.Options{URL: "http://" + e.admin, Token: s.admin, Timeout: 2 * time.Second}); err != nil {
		return err
	}
	if e.first, err = e.open(); err != nil {
		return err
	}
	s.encoders = append(s.encoders, e)
	return nil
}

// encode has the node of a config encode the channel from FFmpeg's test sources.
func encode(c *config.Origin, o Options) {
	ch := c.Channels.Defaults
	ch.Input = []string{"test:640x360@30"}
	ch.Ladder = []string{"360p:800kbit/s", "240p:400kbit/s", "144p:200kbit/s"}
	ch.Preset, ch.Tune, ch.LowLatency = "ultrafast", "zerolatency", o.LowLatency
	ch.TargetDuration = 2 * time.Second
	c.Encoder.FFmpeg, c.Encoder.Hardware = o.FFmpeg, "off"
	c.Channels.Named = map[string]config.Channel{Channel: ch}
}
