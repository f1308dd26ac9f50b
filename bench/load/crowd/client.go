package crowd

import "time"

// A client is a process that holds the viewers' ends of some connections. It reads this description
// as its first line, obeys the process that started it, and ends with it.
type client struct {
	To       string // host:port
	Protocol Protocol
	Path     string
	Key      []byte // signs a token for each viewer; nil: Path is requested as it is
	From     string // the first of the addresses that it connects from
	Froms    int    // how many there are, one after the other
	Count    int    // connections
	Askers   int    // requests at a time
	Polled   bool   // all viewers act at once, so none may block a thread
}

// The commands to a client, one a line.
const (
	sayOpen    = "open"    // open all connections and make a request on each
	sayAsk     = "ask"     // make requests on some, for the duration that follows
	sayCount   = "count"   // count those that are still open
	sayWatch   = "watch"   // begin to make requests on all, at a steady rate
	sayPlay    = "play"    // begin to play a low-latency channel on all
	sayStop    = "stop"    // end either, and report on it
	sayTickets = "tickets" // connect each viewer once, for a session ticket
	sayPrepare = "prepare" // compute each viewer's ClientHello
	sayStorm   = "storm"   // send them all at once, and make a request on each connection
)

// A result is a client's response, as a line of JSON; more follow until one is Over.
type result struct {
	Over    bool
	Error   string         `json:",omitempty"` // one of the errors
	Held    int            `json:",omitempty"`
	Alive   int            `json:",omitempty"`
	Errors  int64          `json:",omitempty"`
	Times   times          `json:",omitempty"`
	Shaken  int            `json:",omitempty"` // handshakes that succeeded
	Resumed int            `json:",omitempty"` // of them
	Parts   map[int64]part `json:",omitempty"` // by the time of publication, in Unix nanoseconds
}

// A part says how many players got one part, and how long after its publication the last one did.
type part struct {
	Players int
	Arrived time.Duration // in the player's socket
	Read    time.Duration // and decrypted by the player
}

func (a *result) fail(err error) {
	a.Errors++
	a.Error = err.Error()
}

func (a *result) addPart(published int64, p part) {
	if a.Parts == nil {
		a.Parts = map[int64]part{}
	}
	was := a.Parts[published]
	a.Parts[published] = part{was.Players + p.Players, max(was.Arrived, p.Arrived), max(was.Read, p.Read)}
}

func sum(results []result) (all result) {
	for _, a := range results {
		all.Held += a.Held
		all.Alive += a.Alive
		all.Errors += a.Errors
		all.Shaken += a.Shaken
		all.Resumed += a.Resumed
		all.Times.merge(a.Times)
		if a.Error != "" {
			all.Error = a.Error
		}
		for published, p := range a.Parts {
			all.addPart(published, p)
		}
	}
	return all
}
