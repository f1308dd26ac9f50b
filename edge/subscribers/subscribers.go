// Package subscribers keeps an edge's copy of all subscribers and packages.
//
// It promises that a login and a link are checked without another machine, also after a restart; that a change holds as
// soon as an origin has sent it, whatever the disk does; that an origin which lacks changes takes none away; that the file
// loses the name of a removed subscriber; and that wrong guesses are slowed in a fixed amount of memory.
package subscribers

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/internal/request"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
	"weir/token"
)

// Options configures a [Copy]. Secret and Origins are required.
type Options struct {
	Secret  string
	Origins func() []request.Origin // the preferred one first
	File    string                  // keeps the copy over a restart; "": none
	Lineup  func() *lineup.Lineup   // nil, or while it returns nil: groups and series open nothing
	Clients *limit.Clients          // knows the addresses that many viewers share; nil: none
	Changed func()                  // is called after each batch of changes; may be nil

	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: no metrics
}

// A Copy has the subscribers and packages as the origins have last sent them. It is safe for concurrent use.
type Copy struct {
	o       Options
	keys    *subscriber.Keys // of passwords; the table has those of links, which can be replaced
	guesses *limit.Guesses
	file    *file
	metrics *metrics

	unchecked chan *Account
	readSaved sync.Once

	reading atomic.Bool            // the file is being read
	loaded  atomic.Bool            // a whole copy has come from the file or from an origin
	noFeed  atomic.Bool            // the origins say that they have no subscribers
	trouble atomic.Pointer[string] // why no origin sends changes

	started    context.Context // is done when the copy is loaded, or the first attempts have failed
	setStarted context.CancelFunc

	unoffered atomic.Pointer[string] // why no origin takes what only this edge has

	applying sync.Mutex // is held while the copy is changed, so that code reads what mu guards without that lock

	mu       sync.RWMutex
	table    *table
	packages map[string]*contents
	cursor   string // stands for the content; "": that is between two batches' ends
	batch    batch
	history  history

	// accounts has those in use. An entry is added and removed only under mu, so none outlives its record.
	accounts [shards]struct {
		mu  sync.RWMutex
		all map[subscriber.Code]*Account
		_   [32]byte // a cache line of its own
	}
}

const (
	shards      = 64
	maxAccounts = 1 << 16 // about 600 bytes each; one that was dropped is made again from its record
)

// New returns an empty copy. [Copy.Run] fills it.
func New(o Options) *Copy {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Lineup == nil {
		o.Lineup = func() *lineup.Lineup { return nil }
	}
	c := &Copy{o: o, keys: subscriber.NewKeys(o.Secret), guesses: limit.NewGuesses(o.Clients, time.Now()), packages: map[string]*contents{}}
	c.table = newTable(0, []*subscriber.Keys{c.keys})
	c.file = &file{name: o.File, wake: make(chan struct{}, 1), whole: true}
	c.history = newHistory()
	c.started, c.setStarted = context.WithCancel(context.Background())
	c.unchecked = make(chan *Account, maxUnchecked)
	c.metrics = newMetrics(o.Registerer, c)
	return c
}

// Len returns the number of subscribers.
func (c *Copy) Len() int {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.table.live
}

// HasAny reports whether there are subscribers, or the file that is being read may have some.
func (c *Copy) HasAny() bool { return c.reading.Load() || c.Len() > 0 }

// early returns why no subscriber can be checked yet, or nil.
func (c *Copy) early() error {
	reading := c.reading.Load() // first, since the copy is loaded before the reading ends
	switch {
	case c.loaded.Load():
		return nil
	case reading:
		return ErrReading
	}
	return ErrLoading
}

// Login returns the account with a name and a password, also if it is suspended or has expired. Player is the User-Agent.
func (c *Copy) Login(name, password string, client netip.Addr, player string, now time.Time) (*Account, error) {
	if err := c.early(); err != nil {
		return nil, err
	}
	guess := limit.Guess{Client: client, Player: player, Name: subscriber.Fold(name), Secret: password}
	wait := c.guesses.Wait(guess, now)
	if wait > 0 && !c.guesses.HasReserve(guess, now) {
		return nil, tooManyGuesses(wait)
	}
	// A wrong name takes the same steps as a wrong password, and gets the same response.
	a, exists := c.withPassword(name, c.keys.Hash(name, password))
	if a != nil {
		c.guesses.Right(guess, now)
		return a, nil
	}
	c.guesses.Wrong(guess, now)
	if wait == 0 {
		return nil, ErrUnknown
	}
	if exists {
		c.guesses.UseReserve(guess, now)
	}
	if backoff := c.guesses.Backoff(guess, now); backoff > 0 {
		return nil, tooManyGuesses(backoff)
	}
	return nil, ErrUnknown
}

// withPassword returns the account of a name, if it has the password of a hash.
func (c *Copy) withPassword(name string, hash subscriber.Hash) (_ *Account, exists bool) {
	var stored subscriber.Hash
	var code subscriber.Code
	c.mu.RLock()
	if r := c.table.named(name); r != nil {
		stored, code, exists = r.hash(), r.code(), true
	}
	c.mu.RUnlock()
	if !hash.SamePassword(stored) {
		return nil, exists
	}
	return c.account(code), exists
}

// Link returns the account with the code of a subscriber's or a child's link, also if it is suspended or has expired.
func (c *Copy) Link(text string, client netip.Addr, now time.Time) (*Account, error) {
	if err := c.early(); err != nil {
		return nil, err
	}
	var a *Account
	if code, ok := subscriber.ParseCode(text); ok {
		a = c.account(code)
	} else {
		a = c.childAccount(text, now)
	}
	if a != nil {
		return a, nil
	}
	if wait := c.guesses.WrongLink(client, text, now); wait > 0 {
		return nil, tooManyGuesses(wait)
	}
	return nil, ErrUnknown
}

// IsShared reports whether the operator has said that many viewers come from an address.
func (c *Copy) IsShared(client netip.Addr) bool { return c.o.Clients.IsShared(client) }

func tooManyGuesses(wait time.Duration) error {
	return &web.Error{Status: http.StatusTooManyRequests, Reason: ReasonGuessing, RetryAfter: wait, Err: errors.New("too many wrong passwords or links from this address")}
}

// Now returns an account as it is now, or [ErrUnknown] if it is gone or has another link.
func (c *Copy) Now(a *Account) (*Account, error) {
	now := c.account(a.code)
	switch {
	case now == nil:
		return nil, ErrUnknown
	case a.Child != nil:
		return c.childOf(now, a.link.says, time.Now()), nil
	}
	return now, nil
}

// account returns the account that a code opens. It has that code, so a link that is about to end does not lead to the
// one that replaces it.
func (c *Copy) account(code subscriber.Code) *Account {
	s := &c.accounts[code%shards]
	s.mu.RLock()
	a := s.all[code]
	s.mu.RUnlock()
	if a != nil && a.passes.areCurrent() {
		return a
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	r := c.table.withCode(code)
	if r == nil {
		return nil
	}
	a = &Account{Code: code.Text(), code: code, lineup: c.o.Lineup}
	c.table.unpack(r, &a.Subscriber)
	a.Claims = token.Claims{Issuer: Issuer, Subject: a.Name, Streams: min(a.Streams, token.MaxStreams), Most: token.Quality{Height: a.MaxHeight, Bitrate: a.MaxBitrate}}
	a.takePackages(c.packages)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[subscriber.Code]*Account{}
	}
	if len(s.all) >= maxAccounts/shards {
		for some := range s.all {
			delete(s.all, some)
			break
		}
	}
	s.all[code] = a
	return a
}

// A batch is what the copy remembers between a batch's first change and its Commit.
type batch struct {
	reset    bool
	horizon  subscriber.Horizon // of the reset
	packages map[string]bool    // that a reset has not repeated yet
	scratch  record
}

// apply puts a change in force at once. A reset changes the copy in place too, and removes at its Commit what it has not
// repeated: so there never are two copies, and a batch that is cut off leaves each subscriber old or new.
func (c *Copy) apply(change *subscriber.Change) error {
	c.applying.Lock()
	defer c.applying.Unlock()
	if c.table.crowded() {
		next, err := c.table.rebuilt()
		if err != nil {
			return err
		}
		c.mu.Lock()
		c.table = next
		c.mu.Unlock()
	}
	if change.Op == subscriber.Commit && c.batch.reset {
		c.eachRecord(func(r record) {
			if r[0] == doubted && c.keepsOmitted(r.stamp(), func() *subscriber.Change { return c.table.changeOf(r) }) {
				r[0] = current
			} else if r[0] == doubted {
				c.remove(r)
			}
		})
	}
	c.mu.Lock()
	c.cursor = ""
	err := c.change(change)
	c.mu.Unlock()
	if change.Op == subscriber.Reset {
		c.eachRecord(func(r record) { r[0] = doubted })
	}
	return err
}

// change is the part of apply that needs c.mu.
func (c *Copy) change(change *subscriber.Change) error {
	switch change.Op {
	case subscriber.Reset:
		c.batch.reset, c.batch.packages = true, map[string]bool{}
		c.batch.horizon = change.Horizon
		for name := range c.packages {
			c.batch.packages[name] = true
		}
	case subscriber.SetSubscriber:
		return c.set(&change.Subscriber, change.Stamp)
	case subscriber.RemoveSubscriber:
		c.history.noteRemoval(c.removalKey(change.Name), change.Stamp)
		if r := c.table.named(change.Name); r != nil {
			c.remove(r)
		}
	case subscriber.SetPackage:
		c.setPackage(change.Package, change.Stamp)
	case subscriber.RemovePackage:
		c.removePackage(change.Name)
	case subscriber.Commit:
		for name := range c.batch.packages {
			if !c.keepsOmitted(c.history.packages[name], func() *subscriber.Change { return c.packageChange(name) }) {
				c.removePackage(name)
			}
		}
		c.cursor, c.batch = change.Cursor, batch{}
	}
	return nil
}

func (c *Copy) setPackage(p subscriber.Package, stamp subscriber.Stamp) {
	delete(c.batch.packages, p.Name)
	former := c.packages[p.Name]
	differs := former == nil || !former.source.Equal(&p)
	if former != nil && differs && c.keepsOwn(c.history.packages[p.Name], stamp, func() *subscriber.Change { return c.packageChange(p.Name) }) {
		return
	}
	c.history.packages[p.Name] = stamp
	if differs {
		c.packages[p.Name] = contentsOf(p)
		c.dropAccounts()
	}
}

func (c *Copy) removePackage(name string) {
	delete(c.packages, name)
	delete(c.history.packages, name)
	c.dropAccounts()
}

func (c *Copy) packageChange(name string) *subscriber.Change {
	return &subscriber.Change{Op: subscriber.SetPackage, Package: c.packages[name].source, Stamp: c.history.packages[name]}
}

func (c *Copy) set(s *subscriber.Subscriber, stamp subscriber.Stamp) error {
	r := c.table.pack(c.batch.scratch[:0], s, stamp)
	c.batch.scratch = r
	former := c.table.named(s.Name)
	switch {
	case former == nil && c.keepsRemoval(s.Name, stamp):
		return nil
	case former == nil:
	case former.says(r) && former.stamp().Version >= stamp.Version,
		!former.says(r) && c.keepsOwn(former.stamp(), stamp, func() *subscriber.Change { return c.table.changeOf(former) }):
		former[0] = current
		return nil
	}
	c.table.derive(r)
	if err := c.table.add(r); err != nil || former == nil {
		return err
	}
	c.remove(former)
	return nil
}

func (c *Copy) remove(r record) {
	for _, code := range c.table.remove(r) {
		s := &c.accounts[code%shards]
		s.mu.Lock()
		delete(s.all, code)
		s.mu.Unlock()
	}
}

func (c *Copy) dropAccounts() {
	for i := range c.accounts {
		s := &c.accounts[i]
		s.mu.Lock()
		s.all = nil
		s.mu.Unlock()
	}
}

// eachRecord calls f under c.mu, which it gives up after each chunk so that no viewer waits for long.
func (c *Copy) eachRecord(f func(record)) {
	for i := range c.table.chunks {
		c.mu.Lock()
		for r := range c.table.in(i) {
			f(r)
		}
		c.mu.Unlock()
	}
}
