package origin

import (
	"fmt"
	"sync"

	"weir/origin/internal/input/paths"
)

// rules are how channels are published.
type rules struct {
	defaults Channel
	named    sync.Map                   // a Channel by name, for those that differ
	others   func(name string) *Channel // see [Origin.ConfigureWith]; may be nil
}

func newRules(defaults Channel, named map[string]Channel, others func(string) *Channel) *rules {
	r := &rules{defaults: defaults, others: others}
	for name, c := range named {
		r.named.Store(name, c)
	}
	return r
}

// of returns a channel's settings, and whether they are its own.
func (r *rules) of(name string) (_ Channel, named bool) {
	if c, ok := r.named.Load(name); ok {
		return c.(Channel), true
	}
	if r.others != nil {
		if c := r.others(name); c != nil {
			return *c, true
		}
	}
	return r.defaults, false
}

// ConfigureChannel is [Origin.Configure] for one channel, and costs the same however many there are. With nil the
// channel counts as not named. A call must not overlap one of Configure.
func (o *Origin) ConfigureChannel(name string, settings *Channel) error {
	named := &o.rules.Load().named
	if settings == nil {
		named.Delete(name)
	} else {
		if err := checkNamed(name, *settings); err != nil {
			return err
		}
		named.Store(name, *settings)
	}
	if c := o.channel(name); c != nil {
		c.role().CompareAgain()
	}
	return nil
}

func checkNamed(name string, c Channel) error {
	if !paths.ValidChannel(name) {
		return fmt.Errorf("%q is no channel name", name)
	}
	if err := checkChannel(c); err != nil {
		return fmt.Errorf("channel %s: %w", name, err)
	}
	return nil
}
