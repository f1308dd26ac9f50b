package origin

import (
	"weir/internal/web"
	"weir/origin/internal/failover"
	"weir/origin/internal/pair"
)

// Peer is the other origin of a pair. Both publish the same.
type Peer struct {
	// Client sends a request to the other origin's [Origin.PeerHandler], and streams both bodies.
	Client web.Handler
	// Shared are further collections that the origins keep the same.
	Shared []Shared
}

// What operators see of a pair of origins and of a channel's encoders.
type (
	Shared      = pair.Shared
	PeerStatus  = pair.Status
	PeerState   = pair.State
	EncoderInfo = failover.Info
)

// The values of [PeerState].
const (
	PeerOff        = pair.Off
	PeerStarting   = pair.Starting
	PeerAway       = pair.Away
	PeerCatchingUp = pair.CatchingUp
	PeerInSync     = pair.InSync
)

// PeerHandler answers the other origin. It authorizes nobody: its listener does.
func (o *Origin) PeerHandler() web.Handler { return o.Viewers() }

// PeerStatus returns how the origin stands with its peer.
func (o *Origin) PeerStatus() PeerStatus { return PeerStatus{State: PeerOff, Ready: true} }

// Switch makes an encoder the preferred one of a channel.
func (o *Origin) Switch(channel, encoder string) error { return noChannel(channel) }
