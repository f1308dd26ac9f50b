package originnode

import (
	"weir/internal/media"
	"weir/node/internal/control/peers"
	"weir/node/internal/titles/encryption"
	"weir/node/titles/channels"
	"weir/origin"
	"weir/origin/playout"
	"weir/origin/restream"
)

// An outputPlan says which channels this origin pushes on, and where to.
type outputPlan struct {
	lineup  *channels.Lineup
	playout *playout.Playout
	others  *peers.Origins

	// Only targets uses what follows: its last result, and what that was made of.
	last   map[string][]string
	cursor channels.Cursor
}

// pushOutputs runs the outputs of the channels that finder has.
func pushOutputs(env *partEnv, plan *outputPlan, finder media.Finder) *restream.Restreamer {
	r := restream.New(restream.Options{Finder: encryption.ClearOutputs{Finder: finder, Lineup: plan.lineup},
		Targets: plan.targets, Pushes: plan.pushes, Log: env.log, Registerer: env.registry})
	env.life.Background("outputs", r.Run)
	return r
}

// targets returns the outputs of each channel that has some.
func (o *outputPlan) targets() map[string][]string {
	l := o.lineup
	names, all := l.AdvanceInputs(&o.cursor)
	if all {
		o.last = map[string][]string{}
		names = l.NamesWith(nil)
	}
	for _, name := range names {
		delete(o.last, name)
		if list := l.Settings(name).Outputs; len(list) > 0 && (l.Config().Channels.IsInFile(name) || l.Added.Definition(name) != nil) {
			o.last[name] = list
		}
	}
	return o.last
}

// pushes reports whether this origin is the one that pushes a channel on: in a pair the channel's leader, or for a
// schedule the pair's arbiter.
func (o *outputPlan) pushes(channel string) bool {
	if o.others.IsElsewhere(channel) {
		return false
	}
	if o.playout.Has(channel) {
		if o.others.Fleet != nil { // every origin can play a schedule, also before it is placed
			if p := o.others.Fleet.Placement(channel); p == nil || p.Origin == "" {
				return false
			}
		}
		s := o.others.Peer.Status()
		return s.State == origin.PeerOff || s.State == origin.PeerAway || s.Ready && s.Arbiter
	}
	s, _ := o.lineup.Origin.Stream(channel) // the output of one that is not there waits for it
	return s.Role != "follower"
}
