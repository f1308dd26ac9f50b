package node

import (
	"slices"
	"time"

	"weir/internal/protocol/directory"
	"weir/node/channels"
	"weir/origin/fleet"
)

// channelDirectory returns the source of the list of which origin has which channel. f is nil outside a fleet.
func channelDirectory(f *fleet.Fleet, titles *titleIndex, l *channels.Lineup) func() *directory.Directory {
	if f != nil {
		return f.Directory
	}
	return ownChannels(titles, l)
}

// Outside a fleet, edges need the list of channels only to warn that origins have differed for a while. So a long list
// is renewed less often: after so much for each channel, up to a limit.
const (
	relistPerChannel = 2 * time.Millisecond
	relistWithin     = 10 * time.Second
)

// ownChannels returns the source of a directory that lists the live and scheduled channels of this origin.
func ownChannels(titles *titleIndex, l *channels.Lineup) func() *directory.Directory {
	var last *directory.Directory
	var listed []string
	var checked time.Time
	return func() *directory.Directory {
		if time.Since(checked) < min(time.Duration(len(listed))*relistPerChannel, relistWithin) {
			return last
		}
		checked = time.Now()
		names := slices.Concat(titles.running(), l.Added.Names())
		for name, c := range l.Config().Channels.InFile() {
			if len(c.Input) > 0 { // it does not run while it waits for a viewer
				names = append(names, name)
			}
		}
		slices.Sort(names)
		if last == nil || !slices.Equal(names, listed) {
			last, listed = &directory.Directory{Channels: make(map[string]directory.Placement, len(names))}, names
			for _, name := range names {
				last.Channels[name] = directory.Placement{}
			}
		}
		return last
	}
}
