package node

import (
	"context"
	"slices"
	"time"

	"weir/internal/protocol/directory"
	"weir/node/config"
	"weir/node/reports"
)

// directoryPart serves edges the list of which origin has which channel.
type directoryPart struct {
	current func() *directory.Directory // nil: the origin lists its own channels
	*directory.Server
}

// openDirectory makes the server of the directory, which serveViewers puts behind the access check.
func (b *originNode) openDirectory(*config.Origin) error {
	p := &b.directory
	if p.current == nil {
		p.current = b.ownChannels()
	}
	source := b.withRights(b.encryption.Announcing(p.current))
	source = b.settings.Announcing(source, b.live.get)
	p.Server = directory.NewServer(reports.Announcing(source))
	return nil
}

// dismissWaiting ends the requests that wait for a playlist, a directory or a change of subscribers.
func (b *originNode) dismissWaiting(context.Context) error {
	b.origin.Dismiss()
	b.playout.Dismiss()
	b.directory.Dismiss()
	b.subscribers.Dismiss()
	return nil
}

// Outside a fleet, edges need the list of channels only to warn that origins have differed for a while. So a long list
// is renewed less often: after so much for each channel, up to a limit.
const (
	relistPerChannel = 2 * time.Millisecond
	relistWithin     = 10 * time.Second
)

// ownChannels returns the source of a directory that lists the live and scheduled channels of this origin.
func (b *originNode) ownChannels() func() *directory.Directory {
	var last *directory.Directory
	var listed []string
	var checked time.Time
	return func() *directory.Directory {
		if time.Since(checked) < min(time.Duration(len(listed))*relistPerChannel, relistWithin) {
			return last
		}
		checked = time.Now()
		names := slices.Concat(b.origin.RunningChannels(), b.playout.Names(), b.added.Names())
		for name, c := range b.live.get().Channels.InFile() {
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
