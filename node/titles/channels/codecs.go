package channels

import (
	"fmt"
	"slices"

	"weir/encoder"
	"weir/encoder/ladder"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// codecOf returns the codec in which a channel's video is encoded; "": it is copied, or there is none.
func codecOf(c *config.Channel) string {
	if steps, err := ladder.Parse(c.Ladder); err != nil || steps.Copies() || steps.AudioOnly() {
		return ""
	}
	return c.Codec
}

// Codec returns the codec that a channel's encoder needs, or "".
func (l *Lineup) Codec(name string) string { return codecOf(new(l.Settings(name))) }

// missingCodecs says, by codec, why this node cannot encode it. It is empty until FFmpeg has been found.
func (l *Lineup) missingCodecs() map[string]string {
	missing := map[string]string{}
	tools := l.tools.Load()
	if tools == nil {
		return missing
	}
	for _, codec := range []string{"h264", "hevc", "av1"} {
		if software := tools.Software().Encoder(codec); !tools.Has(software) && !tools.Has(tools.Encoder(codec)) {
			missing[codec] = fmt.Sprintf("has an FFmpeg without %s (encoder.ffmpeg)", software)
		}
	}
	return missing
}

// checkCodec refuses settings with which a channel that is on the air could not be encoded.
func (t *Transcoder) checkCodec(name string, next *config.Channel) (err error) {
	l, codec := t.lineup, codecOf(next)
	if codec == "" || codec == l.Codec(name) || !next.OnAir {
		return nil
	}
	s, encoded := t.Status(name)
	switch why := l.missingCodecs()[codec]; {
	case !encoded || s.State == encoder.Stopped || s.State == encoder.Failing || s.State == encoder.Ended:
	case l.Fleet != nil:
		err = l.Fleet.CanEncode(name, codec)
	case why != "":
		err = fmt.Errorf("channel %s would go off the air: this machine %s", name, why)
	}
	if err != nil {
		return api.OffAir("codec", err)
	}
	return nil
}

// CheckConfig refuses a config whose defaults would leave a channel that is on the air without an encoder.
func (t *Transcoder) CheckConfig(next *config.Origin) error {
	l := t.lineup
	was, now := &l.Config().Channels.Defaults, &next.Channels.Defaults
	if was.Codec == now.Codec && codecOf(was) == codecOf(now) {
		return nil
	}
	key := "channels.defaults.codec"
	if was.Codec == now.Codec {
		key = "channels.defaults.ladder"
	}
	missing := l.missingCodecs()
	mayLack := func(was, next *config.Channel) bool {
		codec := codecOf(next)
		return codec != codecOf(was) && (l.Fleet != nil || missing[codec] != "")
	}
	names := l.concernedBy(l.Config(), next, mayLack)
	var encoded []string
	if l.Fleet != nil {
		encoded = l.Fleet.Channels()
	} else if e := t.Encoder(); e != nil {
		encoded = e.Awake()
	}
	encoded = slices.DeleteFunc(encoded, func(name string) bool { return l.Added.Definition(name) != nil })
	then := l.under(next)
	for _, name := range distinct(append(names, encoded...)) {
		if err := t.checkCodec(name, new(then.Settings(name))); err != nil {
			return api.About(key, err)
		}
	}
	return nil
}
