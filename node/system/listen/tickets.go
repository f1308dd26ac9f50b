package listen

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"maps"
	"sync"
	"time"
)

const (
	// ticketPeriod is how long one key seals tickets. Periods count from the Unix epoch, so that nodes
	// agree on them without a message. The key of the next period is accepted too: the clock of the
	// node that sealed a ticket may be ahead by this much.
	ticketPeriod = 6 * time.Hour
	// formerPeriods is for how many periods after its own a key opens tickets: a ticket lasts 24 to 30 hours.
	formerPeriods = 4
)

// tickets seal and open the session tickets of a listener (RFC 8446 section 4.6.1, RFC 5077). With
// secrets, each period's key is derived from them, and all nodes that have a secret open its tickets.
// Without, each period's key is random, and is forgotten when its tickets have expired.
type tickets struct {
	mu      sync.Mutex         // guards what follows
	secrets []string           // the first seals, all open
	random  map[int64][32]byte // by period, while there are no secrets
	period  int64              // that keys were made for
	keys    *tls.Config        // holds nothing but the keys; nil: they are to be made
}

// use puts other secrets in force.
func (t *tickets) use(secrets []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.secrets, t.keys = secrets, nil
}

// save returns the random keys, for the next process. Without them all viewers would make a full handshake at once.
func (t *tickets) save() (state []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for period, key := range t.random {
		state = binary.BigEndian.AppendUint64(state, uint64(period))
		state = append(state, key[:]...)
	}
	return state
}

// restore takes what save has returned. It is called before the first handshake.
func (t *tickets) restore(state []byte) {
	const size = 8 + 32
	t.mu.Lock()
	defer t.mu.Unlock()
	t.random = map[int64][32]byte{}
	for ; len(state) >= size; state = state[size:] {
		t.random[int64(binary.BigEndian.Uint64(state))] = [32]byte(state[8:])
	}
}

// seal implements [tls.Config.WrapSession].
func (t *tickets) seal(cs tls.ConnectionState, s *tls.SessionState) ([]byte, error) {
	return t.rotate().EncryptTicket(cs, s)
}

// open implements [tls.Config.UnwrapSession]. A ticket that no key opens leads to a full handshake.
func (t *tickets) open(ticket []byte, cs tls.ConnectionState) (*tls.SessionState, error) {
	return t.rotate().DecryptTicket(ticket, cs)
}

// rotate drops the keys that have expired, and returns those of the present period.
func (t *tickets) rotate() *tls.Config {
	now := time.Now().Unix() / int64(ticketPeriod/time.Second)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.keys != nil && t.period == now {
		return t.keys
	}
	maps.DeleteFunc(t.random, func(period int64, _ [32]byte) bool { return period < now-formerPeriods || period > now+1 })
	periods := []int64{now, now + 1} // the first key seals
	for p := now - 1; p >= now-formerPeriods; p-- {
		periods = append(periods, p)
	}
	var keys [][32]byte
	for _, p := range periods {
		for _, secret := range t.secrets {
			keys = append(keys, derivedKey(secret, p))
		}
		if len(t.secrets) == 0 {
			keys = append(keys, t.randomKey(p))
		}
	}
	t.period, t.keys = now, new(tls.Config)
	t.keys.SetSessionTicketKeys(keys)
	return t.keys
}

// randomKey returns this process's own key of a period. The caller holds t.mu.
func (t *tickets) randomKey(period int64) [32]byte {
	key, ok := t.random[period]
	if !ok {
		_, _ = rand.Read(key[:]) // it never fails
		if t.random == nil {
			t.random = map[int64][32]byte{}
		}
		t.random[period] = key
	}
	return key
}

// derivedKey returns a secret's key of a period. The label keeps it apart from the other keys that a
// cluster derives from its secret. Nodes of different versions must agree on it.
func derivedKey(secret string, period int64) [32]byte {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write(binary.BigEndian.AppendUint64([]byte("weir tls session tickets 1\x00"), uint64(period)))
	return [32]byte(mac.Sum(nil))
}
