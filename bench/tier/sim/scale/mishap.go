package scale

import "time"

// A Mishap happens to all viewers at once, while all edges and origins work.
type Mishap string

// The mishaps, as the report names them.
const (
	AllGoHome    Mishap = "All viewers return to Home in one second"
	Outage       Mishap = "All viewers reconnect after ten seconds of outage"
	DeadDatabase Mishap = "The database is dead at kick-off"
)

const (
	outageLasts = 10 * time.Second
	longestHome = 20 * time.Second // viewers stay at Home for up to so long, and then play again
)

func (w *world) suffer(m Mishap) {
	switch m {
	case AllGoHome:
		for seat := range w.players {
			w.after(w.within(time.Second), func() { w.players[seat].goHome() })
		}
	case Outage:
		w.online = w.now + outageLasts
		for _, p := range w.players {
			p.disconnect()
		}
	case DeadDatabase:
		w.database.dead.Store(true)
	}
}

// successor ends all that the player does, and returns a new one for the same viewers.
func (p *player) successor() *player {
	p.quit()
	next := &player{w: p.w, seat: p.seat, id: p.id, polls: p.polls, channel: p.channel, identity: p.identity, app: p.app,
		returning: p.returning || p.until > 0, began: p.began, leaves: p.leaves}
	p.w.players[p.seat] = next
	return next
}

// goHome stops a player that has started. The time for which its viewers then stay at Home is no part of their next start-up.
func (p *player) goHome() {
	if p.until == 0 {
		return
	}
	w := p.w
	p.end()
	next := p.successor()
	next.site, next.began = p.site, w.now
	next.browse(func() {
		stays := w.within(longestHome)
		next.began += stays
		w.after(stays, next.play)
	})
}

// disconnect breaks the player's connections. All players come back within a second of the outage's end.
func (p *player) disconnect() {
	w := p.w
	next := p.successor()
	next.until = p.until
	w.after(outageLasts+w.within(time.Second), func() {
		if next.until == 0 {
			next.arrive()
			return
		}
		next.play()
		if w.Subscribers && !next.isIPTV() {
			next.readMemory() // as at each event "online"
		}
	})
}
