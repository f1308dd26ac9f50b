package subscribers

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
)

// A large import is stored in steps, and other changes are stored between those. It is still stored whole: it is first written to
// a journal, from which the origin goes on after a failure or a restart.
const (
	importStep  = 500 // subscribers; a new customer waits for one step
	importRetry = 5 * time.Second
)

// An edit is what a row of an import does to a subscriber. old is nil for a new one.
type edit struct {
	old, next *entry
	onlyNew   bool // it leaves alone a subscriber who has taken the name meanwhile
}

// over returns what the edit makes of the subscriber as they are now; nil: nothing. A change that has overtaken the import
// counts as the later one, so an edit that is repeated does nothing.
func (x edit) over(now *entry) *entry {
	old := x.old
	switch {
	case now == old:
		return x.next
	case now == nil, old != nil && now.created != old.created: // they were removed meanwhile
		return nil
	case x.onlyNew:
		return nil
	case old == nil:
		old = &entry{terms: unique.Make(terms{})}
	}
	e, t := *now, now.terms.Value()
	was, next := old.terms.Value(), x.next.terms.Value()
	if e.hash == old.hash {
		e.hash, t.secret = x.next.hash, next.secret
	}
	carry(&e.externalID, old.externalID, x.next.externalID)
	carry(&e.note, old.note, x.next.note)
	carry(&e.expires, old.expires, x.next.expires)
	carryHoldings(&t.packages, was.packages, next.packages)
	carry(&t.streams, was.streams, next.streams)
	carry(&t.maxHeight, was.maxHeight, next.maxHeight)
	carry(&t.maxBitrate, was.maxBitrate, next.maxBitrate)
	carry(&t.suspended, was.suspended, next.suspended)
	e.terms = unique.Make(t)
	if e == *now {
		return nil
	}
	return &e
}

// carry changes a field that still is as the import has found it.
func carry[T comparable](field *T, found, next T) {
	if *field == found {
		*field = next
	}
}

// Bulk imports, exports and removes many subscribers at once.
type Bulk struct {
	playbacks  *Playbacks
	replica    *replica
	writer     *writer
	editor     *editor
	departures *departures
	feed       *Feed
	keys       *subscriber.Keys
	isOff      bool // subscribers are off
	journal    string
	memory     memory
	log        *slog.Logger

	faults  faultlog.Log
	wake    chan struct{}
	trouble atomic.Pointer[string] // why the rest is not stored

	mu      sync.Mutex // is held through an import; guards the rest; it comes before writer.writing
	read    bool       // the journal was looked for since the start
	rest    []edit
	planned int64 // when, in Unix milliseconds
}

// storeImport stores what plan returns. After an error nothing is stored. If the store fails halfway, rest says so.
func (b *Bulk) storeImport(ctx context.Context, plan func(context.Context) ([]edit, error)) (rest string, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.writer.readyToChange(ctx); err != nil {
		return "", err
	}
	if err := b.storeRest(ctx); err != nil {
		return "", fmt.Errorf("nothing was imported, because the former import is not all stored yet: %w", err)
	}
	b.planned = time.Now().UnixMilli()
	edits, err := plan(ctx)
	if err != nil {
		return "", err
	}
	if len(edits) <= importStep || b.journal == "" {
		return "", b.storeStep(ctx, edits)
	}
	if err := writeJournal(b.journal, b.planned, edits); err != nil {
		return "", fmt.Errorf("nothing was imported, because store.dir does not take the import's journal: %w", err)
	}
	if err := b.storeStep(ctx, edits[:importStep]); err != nil {
		return "", errors.Join(err, os.Remove(b.journal))
	}
	b.rest = edits[importStep:]
	if b.storeRest(context.WithoutCancel(ctx)) != nil {
		loop.Wake(b.wake)
		return *b.trouble.Load(), nil
	}
	return "", nil
}

// storeStep stores some edits in one write. The caller holds b.mu.
func (b *Bulk) storeStep(ctx context.Context, edits []edit) error {
	err := records.ErrChanged
	for try := 0; try < maxOvertaken && errors.Is(err, records.ErrChanged); try++ {
		err = b.writer.change(ctx, func() (changes []records.Change, err error) {
			changes = make([]records.Change, 0, len(edits))
			for _, x := range edits {
				if changes, err = b.appendEdit(ctx, changes, x); err != nil {
					return nil, err
				}
			}
			return changes, nil
		})
	}
	return err
}

func (b *Bulk) appendEdit(ctx context.Context, changes []records.Change, x edit) ([]records.Change, error) {
	now, _ := b.replica.find(x.next.key)
	e := x.over(now)
	if e == nil {
		return changes, nil
	}
	more, err := b.writer.store(ctx, changes, now, e)
	if err != nil {
		return nil, err
	}
	if removed := more[len(more)-1].Replaces; now == nil && removed > b.planned+clockSlack*1000 { // as under the journal of an old backup
		return changes, nil
	}
	return more, nil
}

// storeRest stores what is left of an import, and then removes its journal. The caller holds b.mu.
func (b *Bulk) storeRest(ctx context.Context) (err error) {
	if !b.read && b.journal != "" {
		b.planned, b.rest, err = readJournal(b.journal)
		b.read = err == nil
	}
	for err == nil && len(b.rest) > 0 {
		n := min(importStep, len(b.rest))
		err = b.storeStep(ctx, b.rest[:n])
		if err == nil {
			clear(b.rest[:n])
			b.rest = b.rest[n:]
		}
	}
	if err == nil && b.rest != nil {
		err = os.RemoveAll(b.journal)
	}
	if err != nil {
		b.trouble.Store(new(fmt.Sprintf("an import of subscribers is not all stored yet (%d are left), and the origin keeps trying: %v", len(b.rest), err)))
		return err
	}
	b.rest = nil
	b.trouble.Store(nil)
	return nil
}

// finishImports stores the rest of an import that a failure or a restart has cut off, until ctx is done.
func (b *Bulk) finishImports(ctx context.Context) {
	for b.journal != "" && ctx.Err() == nil {
		b.mu.Lock()
		err := b.storeRest(ctx)
		b.mu.Unlock()
		if err != nil {
			backoff.Sleep(ctx, importRetry)
			continue
		}
		select {
		case <-b.wake:
		case <-ctx.Done():
		}
	}
}

func (b *Bulk) warnings() problem.List {
	if text := b.trouble.Load(); text != nil {
		return problem.List{problem.New(problem.ImportUnfinished, "", *text)}
	}
	return nil
}

// A journalLine is an edit in the journal, which starts with the time of the plan.
type journalLine struct {
	Old     *stored `json:"old,omitempty"`
	Next    *stored `json:"next"`
	OnlyNew bool    `json:"only_new,omitempty"`
}

func writeJournal(name string, planned int64, edits []edit) error {
	err := disk.ReplaceBy(disk.Private(), name, func(to io.Writer) error {
		out := bufio.NewWriterSize(to, 256<<10)
		lines := json.NewEncoder(out)
		err := lines.Encode(planned)
		for i := 0; i < len(edits) && err == nil; i++ {
			line := journalLine{Next: edits[i].next.stored(), OnlyNew: edits[i].onlyNew}
			if edits[i].old != nil {
				line.Old = edits[i].old.stored()
			}
			err = lines.Encode(line)
		}
		return errors.Join(err, out.Flush())
	})
	if err != nil {
		return errors.Join(err, os.RemoveAll(name))
	}
	return nil
}

// readJournal returns no edits if there is no journal.
func readJournal(name string) (planned int64, edits []edit, _ error) {
	if err := os.RemoveAll(name + ".new"); err != nil { // that import was never confirmed
		return 0, nil, err
	}
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil, nil
	} else if err != nil {
		return 0, nil, err
	}
	defer f.Close()
	lines := json.NewDecoder(f)
	err = lines.Decode(&planned)
	for err == nil && lines.More() {
		var x edit
		x, err = readEdit(lines)
		edits = append(edits, x)
	}
	if err != nil {
		return 0, nil, fmt.Errorf("%s is damaged: delete it, and repeat the import: %w", name, err)
	}
	return planned, edits, nil
}

func readEdit(lines *json.Decoder) (x edit, err error) {
	line := journalLine{Next: new(stored)}
	if err := lines.Decode(&line); err != nil || line.Next == nil {
		return x, errors.Join(err, errors.New("a line cannot be read"))
	}
	x.onlyNew = line.OnlyNew
	rec := records.Record{Key: subscriber.Fold(line.Next.Name)}
	if x.next, err = line.Next.entry(rec); err == nil && line.Old != nil {
		x.old, err = line.Old.entry(rec)
	}
	return x, err
}
