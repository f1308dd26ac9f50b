package replica

import "cmp"

// What an origin of a pair does when it needs the memory of a channel's window.

// ReportInTheWay tells the peer whether other channels need the memory of this one, which has stopped. A follower
// cannot drop such a window by itself: the leader would send it again.
func (ro *Role) ReportInTheWay(is bool) {
	if ro != nil {
		ro.inTheWay = is
	}
}

// InTheWayAtPeer reports whether the peer has said so.
func (ro *Role) InTheWayAtPeer() bool { return ro != nil && ro.peerInTheWay }

// FallBehind ends the session of a follower that drops its window. The leader responds to its viewers until another
// session has brought it up to date.
func (ro *Role) FallBehind() {
	ro.session, ro.inStep = "", false
	ro.Lags.Store(true)
}

// KeepPosition notes how far the channel is, before it drops its window. Without a disk it would otherwise seem to be
// behind its peer, and would yield to that.
func (ro *Role) KeepPosition() {
	if ro != nil {
		ro.droppedNext = ro.next()
	}
}

// next returns the media sequence number behind all that the channel has, or has dropped.
func (ro *Role) next() uint64 { return cmp.Or(ro.pub.Renditions().Next(), ro.droppedNext) }
