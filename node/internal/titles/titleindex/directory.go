package titleindex

import (
	"time"

	"weir/internal/protocol/directory"
	"weir/node/titles/channels"
	"weir/origin/fleet"
)

// Directory returns the source of the list of which origin has which channel. Outside a fleet, f is nil, and the list has
// the live and scheduled channels of this origin.
func (t *Index) Directory(f *fleet.Fleet) func() *directory.Directory {
	if f != nil {
		return f.Directory
	}
	own := &ownDirectory{titles: t, lineup: t.lineup, last: &directory.Directory{}}
	return own.current
}

// Outside a fleet, edges need the list of channels only to warn that origins have differed for a while. So a long list
// is renewed less often: after so much for each channel, up to a limit.
const (
	relistPerChannel = 2 * time.Millisecond
	relistWithin     = 10 * time.Second
)

// An ownDirectory is the source of such a list outside a fleet. It is for one goroutine at a time.
type ownDirectory struct {
	titles *Index
	lineup *channels.Lineup

	last    *directory.Directory
	checked time.Time
	cursor  channels.Cursor
	running map[string]bool
}

// current returns the same pointer while the list stays. It looks only at the channels that have changed.
func (d *ownDirectory) current() *directory.Directory {
	if time.Since(d.checked) < min(time.Duration(d.last.Channels.Len())*relistPerChannel, relistWithin) {
		return d.last
	}
	ran := d.running
	d.checked, d.running = time.Now(), map[string]bool{}
	for _, name := range d.titles.Running() {
		d.running[name] = true
	}
	changed, all := d.lineup.AdvanceInputs(&d.cursor)
	file := &d.lineup.Config().Channels
	belongs := func(name string) bool { // one with inputs does not run while it waits for a viewer
		return d.running[name] || d.lineup.Added.Definition(name) != nil || file.IsInFile(name) && len(file.Named[name].Input) > 0
	}
	if all {
		changed = append(d.lineup.NamesWith(d.running), d.last.Channels.Keys()...)
	}
	changes := map[string]*directory.Placement{}
	for _, name := range append(changed, channels.Differing(ran, d.running)...) {
		switch {
		case !belongs(name):
			changes[name] = nil
		case !d.last.Channels.Has(name):
			changes[name] = &directory.Placement{}
		}
	}
	if next := d.last.Channels.With(changes); next != d.last.Channels {
		d.last = &directory.Directory{Channels: next}
	}
	return d.last
}
