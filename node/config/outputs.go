package config

import (
	"slices"

	"weir/origin/restream"
)

func checkOutput(text string) error {
	_, err := restream.Parse(text)
	return err
}

// maskedOutputs returns outputs as they may be shown.
func maskedOutputs(outputs []string) (shown []string) {
	for _, text := range outputs {
		shown = append(shown, restream.Mask(text))
	}
	return shown
}

// outputs checks those of a channel.
func (s *source) outputs(key string, ch *Channel) {
	key += ".outputs"
	switch {
	case len(ch.Outputs) > 0 && key == "channels.defaults.outputs":
		s.badf(key, "a target takes one channel: move it to channels.NAME.outputs")
	case len(ch.Outputs) > restream.MaxOutputs:
		s.badf(key, "allowed are up to %d", restream.MaxOutputs)
	case len(ch.Outputs) > 0 && s.encoder:
		s.warnf(key, "does nothing for weir encode: origins push the outputs, so they need this key in their config")
	}
	for i, text := range ch.Outputs {
		if j := slices.Index(ch.Outputs, text); j < i {
			s.badf(item(key, i), "is given twice, first as outputs[%d]", j)
		}
		if t, err := restream.Parse(text); err == nil && t.Advice() != "" {
			s.warnf(item(key, i), "%s", t.Advice())
		}
	}
}
