package crowd

import "time"

// PlayersOptions configures [Players]. Count is the number of players, For how long parts are timed.
type PlayersOptions struct {
	Options
	Part     time.Duration
	PartSize int  // bytes
	Yield    bool // the players are suspended for the first fifth of each part, and leave the processors to the servers
}

// A PlayersReport says how soon parts reached all players.
type PlayersReport struct {
	Players  int `json:"players"`
	Servers  int `json:"servers"` // processes
	Clients  int `json:"clients"` // likewise
	PartSize int `json:"part_bytes"`

	Parts   int    `json:"parts"`   // published while time was taken
	Missed  int    `json:"missed"`  // times that a player did not get one of them
	Arrived Spread `json:"arrived"` // over parts: from publication until the last player's socket had all of it
	Read    Spread `json:"read"`    // likewise, until that player had read it
	Errors  int64  `json:"errors"`  // players that gave up
	Why     string `json:"why,omitempty"`
	Load    Load   `json:"load"`
}

// Good reports whether every player got every part.
func (r *PlayersReport) Good() bool { return r.Parts > 0 && r.Missed == 0 && r.Errors == 0 }

// String returns the report as text.
func (r *PlayersReport) String() string {
	var t table
	t.row("players", "%d over HTTP/2, at %d server processes, from %d client processes", r.Players, r.Servers, r.Clients)
	t.row("parts", "%d of %d bytes in %s; %d times a player missed one, %d errors", r.Parts, r.PartSize, r.Load.Over.Round(100*time.Millisecond), r.Missed, r.Errors)
	t.row("arrived", "%s from publication until the last player's socket has all of a part", r.Arrived)
	t.row("read", "%s until the last player has read it", r.Read)
	t.load(r.Load, r.Players*r.Parts, "player and part")
	t.why(r.Why)
	return t.String()
}
