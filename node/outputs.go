package node

import (
	"weir/internal/media"
	"weir/node/config"
	"weir/node/encryption"
	"weir/origin"
	"weir/origin/restream"
)

// pushOutputs runs the outputs of the channels that finder has.
func (b *originNode) pushOutputs(finder media.Finder) {
	var from struct {
		config *config.Origin
		added  uint64
	}
	var targets map[string][]string
	l := b.lineup
	b.outputs = restream.New(restream.Options{Finder: encryption.ClearOutputs{Finder: finder, Lineup: b.lineup}, Pushes: b.pushesOutputs, Log: b.log, Registerer: b.o.Registry,
		Targets: func() map[string][]string {
			names, revision := l.Added.ChangedSince(from.added)
			from.added = revision
			if cfg := l.Config(); cfg != from.config {
				from.config, targets = cfg, map[string][]string{}
				names = l.NamesWith(nil)
			}
			inFile := from.config.Channels.InFile()
			for _, name := range names {
				delete(targets, name)
				_, named := inFile[name]
				if list := l.Settings(name).Outputs; len(list) > 0 && (named || l.Added.Definition(name) != nil) {
					targets[name] = list
				}
			}
			return targets
		}})
	b.life.background("outputs", b.outputs.Run)
}

// pushesOutputs reports whether this origin is the one that pushes a channel on: in a pair the channel's leader, or for a
// schedule the pair's arbiter.
func (b *originNode) pushesOutputs(channel string) bool {
	if b.isElsewhere(channel) {
		return false
	}
	if b.playout.Has(channel) {
		if b.fleet != nil { // every origin can play a schedule, also before it is placed
			if p := b.fleet.Placement(channel); p == nil || p.Origin == "" {
				return false
			}
		}
		s := b.origin.PeerStatus()
		return s.State == origin.PeerOff || s.State == origin.PeerAway || s.Ready && s.Arbiter
	}
	s, _ := b.origin.Stream(channel) // the output of one that is not there waits for it
	return s.Role != "follower"
}
