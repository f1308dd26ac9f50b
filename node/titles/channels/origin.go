package channels

import (
	"errors"

	"weir/node/config"
	"weir/origin"
)

// OriginChannel returns how the origin publishes a channel with these settings.
func OriginChannel(c config.Channel) origin.Channel {
	silent := config.Fault(c.Silent, usualSilent)
	if silent == 0 { // off
		silent = -1
	}
	return origin.Channel{TargetDuration: c.TargetDuration, Window: c.Window, Retention: c.Retention,
		HoldFor: c.Hold, NoParts: !c.LowLatency, PartTarget: c.PartTarget, BlockFor: c.BlockFor, DVR: c.DVR, Archive: c.Archive, DVRMax: int64(c.DVRMax), EndWithEncoder: c.EndWithEncoder,
		AdMarkers: map[string]origin.AdMarkers{config.AdMarkersOriginal: origin.AdOriginal, config.AdMarkersBoth: origin.AdBoth}[c.AdMarkers],
		Memory:    int64(c.Memory), Renditions: c.Renditions, Encoders: c.Encoders, ReturnAfter: c.ReturnAfter, Silent: silent}
}

// OriginChannels returns how the origin publishes the channels that differ from the defaults.
func (l *Lineup) OriginChannels() map[string]origin.Channel {
	all := map[string]origin.Channel{}
	for _, name := range l.NamesWith(nil) {
		if c := l.originChannel(name); c != nil {
			all[name] = *c
		}
	}
	return all
}

// originChannel returns how the origin publishes a channel by its definition or the config file; nil: neither has a say.
func (l *Lineup) originChannel(name string) *origin.Channel {
	c := l.addedOriginChannel(name)
	if cfg := l.Config(); c == nil && cfg.Channels.IsInFile(name) {
		return new(OriginChannel(inheritedFrom(cfg, name)))
	}
	return c
}

// addedOriginChannel returns how the origin publishes a channel by its definition; nil: that has no say.
func (l *Lineup) addedOriginChannel(name string) *origin.Channel {
	if c, ok := l.defined(name); ok {
		return new(OriginChannel(c))
	}
	own, usual := l.written(name), l.inherited(name)
	if own.DVR <= usual.DVR && own.Archive <= usual.Archive {
		return nil
	}
	// It is unusable, which must erase no recording.
	usual.DVR, usual.Archive = max(own.DVR, usual.DVR), max(own.Archive, usual.Archive)
	usual.DVRMax = own.DVRMax
	return new(OriginChannel(usual))
}

// configureChannels is configureOrigin for some channels.
func (l *Lineup) configureChannels(names []string) (err error) {
	if l.Origin == nil {
		return nil
	}
	for _, name := range names {
		err = errors.Join(err, l.Origin.ConfigureChannel(name, l.originChannel(name)))
		if _, ok := l.defined(name); ok {
			l.Origin.Reconfigure(name)
		}
	}
	return err
}

// configureOrigin puts the settings of all channels in force. Only those of the API restart for that: a reload of the
// config file restarts nothing.
func (l *Lineup) configureOrigin() error {
	if l.Origin == nil {
		return nil
	}
	if err := l.Origin.ConfigureWith(OriginChannel(l.Config().Channels.Defaults), nil, l.originChannel); err != nil {
		return err
	}
	for _, name := range l.Origin.RunningChannels() {
		if _, ok := l.defined(name); ok {
			l.Origin.Reconfigure(name)
		}
	}
	return nil
}
