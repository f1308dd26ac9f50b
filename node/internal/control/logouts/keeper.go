package logouts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
)

// Options configures a [Keeper]. The zero value keeps logouts in memory, and shares none.
type Options struct {
	File string
	// Former returns the logins that a logout of release 1.2 has ended. That file has only labels and expiries.
	Former func(label string, expires time.Time) []Login
	// Links returns the other nodes by their names. Without all, it leaves out those that hear from enough others, and
	// those that are known to be away.
	Links func(all bool) map[string]Link
	// FindLinks is called before a login is checked, for links that are not known until a node looks; nil: there are none.
	FindLinks func(context.Context)
	Log       *slog.Logger
}

// A Keeper has the logouts of a node. It is safe for concurrent use.
type Keeper struct {
	o       Options
	set     set
	saver   *disk.Saver               // nil: there is no file
	learned chan struct{}             // signals that another node has sent new logouts
	asked   atomic.Pointer[time.Time] // when another node has last asked; nil: never

	stretched sync.Map // by the secret, the function that returns [Keeper.Stretched]

	mu    sync.Mutex // guards links, and the fields of each
	links map[string]*linkState
}

// Open reads the file. If that is damaged, the node has only the logouts that other nodes send it.
func Open(o Options) *Keeper {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	k := &Keeper{o: o, learned: make(chan struct{}, 1), links: map[string]*linkState{}}
	if o.File == "" {
		return k
	}
	file := &disk.StateFile[[]api.Logout]{Name: o.File, DirMode: 0o700}
	k.saver = disk.NewSaver(o.File, func() error { return file.Save(k.set.list().Logouts) })
	if err := k.load(file); err != nil {
		o.Log.Warn("cannot tell which logins have logged out", "file", o.File, "error", err)
	}
	return k
}

func (k *Keeper) load(file *disk.StateFile[[]api.Logout]) error {
	var all []api.Logout
	_, err := file.Load(&all)
	if other, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && other.Value == "object" && all == nil {
		return k.loadFormer()
	}
	for _, x := range all {
		k.set.add(x)
	}
	return err
}

// loadFormer reads the file of release 1.2.
func (k *Keeper) loadFormer() error {
	var byLabel map[string][]int64
	file := disk.StateFile[map[string][]int64]{Name: k.o.File}
	_, err := file.Load(&byLabel)
	for label, expiries := range byLabel {
		for _, expires := range expiries {
			for _, l := range k.o.Former(label, time.Unix(expires, 0)) {
				k.set.add(k.logout(l))
			}
		}
	}
	return err
}

// HasEnded reports whether a login has logged out. First it asks the nodes that cannot tell this one by themselves, so
// the caller checks the login's signature before.
func (k *Keeper) HasEnded(ctx context.Context, l Login) bool {
	if k.o.FindLinks != nil {
		k.o.FindLinks(ctx)
	}
	k.catchUp(ctx)
	return k.set.size() > 0 && k.set.hasEnded(k.key(l), l.Expires.Unix())
}

// Unused returns the first expiry from that of l on with which a login has not ended, here or at another node.
func (k *Keeper) Unused(l Login) time.Time {
	for k.HasEnded(context.Background(), l) { // which bounds its own wait
		l.Expires = l.Expires.Add(time.Second)
	}
	return l.Expires
}

// An Outcome says how far a logout has come. It holds at this node in any case, and the node keeps trying.
type Outcome struct {
	Unsaved     error            // why the file lacks it
	Forgettable bool             // neither a file nor another node has it
	Unconfirmed map[string]error // by the nodes' names
}

// End ends a login here and at all linked nodes.
func (k *Keeper) End(ctx context.Context, l Login) (out Outcome) {
	k.set.add(k.logout(l))
	var saving sync.WaitGroup
	if k.saver != nil {
		saving.Go(func() { out.Unsaved = k.saver.Save() })
	}
	confirmed, unconfirmed := k.share(context.WithoutCancel(ctx))
	saving.Wait()
	out.Unconfirmed = unconfirmed
	out.Forgettable = k.saver == nil && confirmed == 0
	return out
}

// merge takes logouts of another node. Run stores them, and passes them on.
func (k *Keeper) merge(theirs []api.Logout, most int) error {
	changed, err := k.set.merge(theirs, most)
	if changed {
		loop.Wake(k.learned)
	}
	return err
}

// Exchange responds to another node, which the caller has verified.
func (k *Keeper) Exchange(theirs api.Logouts) (api.Logouts, error) {
	return k.exchange(theirs, maxShared)
}

// ExchangeWithReader is Exchange for a caller with a read-only token.
func (k *Keeper) ExchangeWithReader(theirs api.Logouts) (api.Logouts, error) {
	return k.exchange(theirs, maxFromReader)
}

func (k *Keeper) exchange(theirs api.Logouts, most int) (api.Logouts, error) {
	if err := k.merge(theirs.Logouts, most); err != nil {
		return api.Logouts{}, api.BadRequest("%w", err)
	}
	k.asked.Store(new(time.Now()))
	own := k.set.list()
	if own.Digest == theirs.Digest || len(theirs.Logouts) > 0 { // a sender has asked first
		own.Logouts = nil
	}
	return own, nil
}

// Run stores the logouts of other nodes, and keeps all equal, until ctx is done.
func (k *Keeper) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	if k.saver != nil {
		running.Go(func() { _ = k.saver.Run(ctx) }) // it never fails
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(loop.ToBeat(retryEvery)):
			k.round(ctx)
		case <-k.learned:
			k.round(ctx)
			if k.saver != nil {
				_ = k.saver.Save() // Warnings has the error
			}
		}
	}
}

// Warnings says that the file is not up to date, if so.
func (k *Keeper) Warnings() problem.List {
	if k.saver == nil || k.saver.Err() == nil {
		return nil
	}
	text := fmt.Sprintf("logouts are not stored, so a login may work again after a restart: %v", k.saver.Err())
	return problem.List{problem.New(problem.LogoutsUnsaved, "", text)}
}
