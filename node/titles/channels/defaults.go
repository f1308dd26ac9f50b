package channels

import (
	"reflect"

	"weir/node/config"
)

// CheckDefaults returns [config.Problems] if a channel of the API contradicts what it would inherit from next. It would
// go off the air.
func (l *Lineup) CheckDefaults(next *config.Origin) error {
	if reflect.DeepEqual(l.Config().Channels.Defaults, next.Channels.Defaults) {
		return nil
	}
	then := l.under(next)
	for _, name := range l.concernedBy(l.Config(), next, never) {
		if _, ok := l.defined(name); !ok {
			continue
		}
		if err := then.parsed(name).err; err != nil {
			return config.Problems{{Key: "channels." + name, Text: err.Error()}}
		}
	}
	return nil
}

// Prepare reads the shapes under a config that is about to come into force, if that changes them. Otherwise the first
// reader after the change would have to, and others would wait for it.
func (l *Lineup) Prepare(next *config.Origin) {
	if now, then := l.based().basis, l.basedLater(next).basis; then != now {
		l.concerned(now, then, never)
	}
}

// FollowDefaults restarts the running channels if the service's settings have changed how they are published. old is the
// config that was in force before. The origin must have been configured with the new one.
func (l *Lineup) FollowDefaults(old *config.Origin) {
	if !old.Channels.Defaults.RestartsFor(l.Config().Channels.Defaults) {
		return
	}
	for _, name := range l.Origin.RunningChannels() {
		l.Origin.Reconfigure(name)
	}
}
