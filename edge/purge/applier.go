package purge

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/cache"
	"weir/edge/cluster"
	"weir/internal/storage/disk"
)

// maxPurges is how many purges are remembered, for operators to look at.
const maxPurges = 100

// LedgerFile holds which records of the cluster were applied here. It is kept beside the cache's
// files: without these there is nothing that a purge from before a restart could reach.
const LedgerFile = "LEDGER"

// An appliedPurge is a purge that was applied on this edge.
type appliedPurge struct {
	purge
	record  cluster.Record
	at      time.Time
	warning string
}

// purgeID is how the API names a purge.
func purgeID(r cluster.Record) string { return fmt.Sprintf("%s-%x-%d", r.Node, r.Run, r.Seq) }

// ApplierOptions configures an applier. Cache must be given.
type ApplierOptions struct {
	Cache *cache.Cache
	Dir   string       // of the cache's files; "": it is in memory only
	FS    disk.FS      // writes the ledger; nil: [disk.Private]
	Log   *slog.Logger // nil: discard
}

// An Applier applies purges to this edge's cache, and remembers the latest.
type Applier struct {
	cache *cache.Cache
	dir   string
	fs    disk.FS
	log   *slog.Logger

	incomplete atomic.Bool // a purge did not reach the disk: it has to be applied again after a restart

	mu     sync.Mutex
	latest []appliedPurge // guarded by mu; the latest last
}

func NewApplier(o ApplierOptions) *Applier {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.FS == nil {
		o.FS = disk.Private()
	}
	return &Applier{cache: o.Cache, dir: o.Dir, fs: o.FS, log: o.Log}
}

// Apply applies a record of the cluster.
func (a *Applier) Apply(r cluster.Record) {
	p, err := parsePurge(r.Payload)
	if err != nil {
		// A later version may have more scopes: purging too much is safe.
		a.log.Warn("a purge was not understood: the whole cache is purged", "edge", r.Node, "error", err)
		p = purge{scope: everything}
	}
	done := appliedPurge{purge: p, record: r, at: time.Now()}
	for _, one := range p.all() {
		if err := a.cache.Purge(one); errors.Is(err, cache.ErrDisk) {
			done.warning = err.Error()
			a.incomplete.Store(true)
		} else if err != nil {
			a.log.Warn("an invalid purge from another edge was ignored", "edge", r.Node, "error", err)
		}
	}
	a.mu.Lock()
	a.latest = append(a.latest[max(0, len(a.latest)-maxPurges+1):], done)
	a.mu.Unlock()
	a.log.Info("purged", "scope", p.scope, "value", p.shown(), "soft", p.soft, "edge", r.Node, "id", purgeID(r))
}

// LostRecords is called when records of the cluster were lost: what they may have purged is purged.
func (a *Applier) LostRecords() {
	if err := a.cache.Purge(cache.Purge{Scope: cache.Everything}); err != nil {
		a.log.Warn("the whole cache is purged, but its files may come back after a restart", "error", err)
	}
}

// find returns the latest purge with an ID.
func (a *Applier) find(id string) (appliedPurge, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range slices.Backward(a.latest) {
		if purgeID(p.record) == id {
			return p, true
		}
	}
	return appliedPurge{}, false
}

// all returns those that are remembered, the latest last.
func (a *Applier) all() []appliedPurge {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.latest)
}

// LedgerState returns which records of the cluster were applied before a restart; nil: not known, and
// all that the other edges remember are applied again.
func (a *Applier) LedgerState() []byte {
	if a.dir == "" {
		return nil
	}
	text, err := os.ReadFile(filepath.Join(a.dir, LedgerFile))
	if err != nil {
		return nil
	}
	return text
}

// SaveLedger keeps state for LedgerState.
func (a *Applier) SaveLedger(state []byte) {
	if a.dir == "" || a.incomplete.Load() {
		return
	}
	name := filepath.Join(a.dir, LedgerFile)
	if err := disk.Replace(a.fs, name, state); err != nil {
		a.log.Warn("which purges were applied cannot be saved: after a restart they are applied again", "file", name, "error", err)
	}
}
