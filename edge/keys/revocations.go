package keys

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/edge/cluster"
	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/storage/disk"
	"weir/token"
)

// RevocationRecord is the kind of the cluster's records that revoke tokens. Their payload is a
// [token.Revocation] in JSON.
const RevocationRecord = 2

const (
	saveInterval = time.Second // between writes of what other edges revoked
	forgetBlocks = time.Minute // between searches for blocks that have ended

	// maxDuty keeps what goes over all revocations, or over all waiting requests, to a twentieth of
	// the time, however many there are and however fast more of them come.
	maxDuty = 20
)

// RevocationsOptions configures revocations.
type RevocationsOptions struct {
	File func() string // tokens.revoked_file as it is in force; "": none
	// Defaults are files in the edge's directories. The first is used while File names none. A start reads all
	// that exist, so that a directory that is added to the config hides nothing. May be nil.
	Defaults func() []string
	Log      *slog.Logger // nil: discard
}

func (o *RevocationsOptions) defaults() []string {
	if o.Defaults == nil {
		return nil
	}
	return o.Defaults()
}

// file returns the file to write; "": revocations are learned from other edges only.
func (o *RevocationsOptions) file() string { return cmp.Or(o.File(), cmp.Or(o.defaults()...)) }

// sources returns the files that a start reads.
func (o *RevocationsOptions) sources() []string {
	all := slices.DeleteFunc(slices.Clone(o.defaults()), func(file string) bool {
		_, err := os.Stat(file) // an edge serves also when its directories fail
		return err != nil
	})
	if file := o.File(); file != "" {
		all = append(all, file)
	}
	return all
}

// Revocations are the revoked tokens that this edge knows, kept in a file over restarts.
type Revocations struct {
	Set token.Revocations // in force

	hadFile bool // an earlier run has saved what it knew, which may be nothing

	log   *slog.Logger
	o     RevocationsOptions
	disk  revocationFile
	added chan struct{} // holds one while waiting requests were not checked since the latest revocation
	lost  atomic.Int64  // how often records of the cluster were lost

	mu      sync.Mutex         // guards what follows
	unsaved []token.Revocation // not written to the file
	rewrite bool               // the file may lack some
	saved   string             // the file that was configured when save was last called
	behind  time.Time          // since when the file has lacked some; zero: it has all
	failure error              // of the last write
}

// NewRevocations reads what an earlier run left in the files.
func NewRevocations(o RevocationsOptions) (*Revocations, error) {
	r := &Revocations{log: o.Log, o: o, disk: revocationFile{fs: disk.Private()}, added: make(chan struct{}, 1), saved: o.file()}
	r.log = cmp.Or(r.log, slog.New(slog.DiscardHandler))
	for _, file := range o.sources() {
		if _, err := r.load(file); err != nil {
			return nil, fmt.Errorf("tokens.revoked_file: %s: %w: without it revoked tokens would be valid again; delete it to learn them from the other edges", file, err)
		}
		if _, err := os.Stat(file); err == nil {
			r.hadFile = true
		}
	}
	return r, nil
}

// load puts the revocations of a file in force, and returns how many it has.
func (r *Revocations) load(file string) (int, error) {
	all, err := readRevocations(file)
	if err == nil {
		_, err = r.addAll(all)
	}
	return len(all), err
}

// kept returns what is saved and given to other edges. That includes revocations that have ended by this
// edge's clock, which may be wrong.
func (r *Revocations) kept() []token.Revocation { return r.Set.All(time.Time{}) }

// Run writes what is new to the file until ctx is done.
func (r *Revocations) Run(ctx context.Context) error {
	defer r.close()
	forgot := time.Now()
	for range loop.OnBeat(ctx, saveInterval) {
		if time.Since(forgot) >= forgetBlocks {
			forgot = time.Now()
			r.forget()
		}
		r.sync()
	}
	return nil
}

// forget erases old blocks, and has the next save erase them from the file.
func (r *Revocations) forget() {
	if !r.Set.ForgetBlocks(time.Now()) {
		return
	}
	r.disk.mu.Lock()
	defer r.disk.mu.Unlock()
	r.disk.name = ""
	r.retry()
}

// Warnings says if some revocations are not saved, or if there will soon be no room for more.
func (r *Revocations) Warnings() (all problem.List) {
	if err := r.whyUnsaved(); err != nil {
		all = append(all, problem.Newf(problem.RevocationsUnsaved, "", "blocks or revocations are in force, but not saved in %s, "+
			"so a stop or a crash would lift them unless another edge has them", r.o.file()).Because(err))
	}
	if !r.Set.HasRoom(token.MaxRevocations/10, time.Now()) {
		all = append(all, problem.New(problem.RevocationsNearlyFull, "",
			"over 90,000 revocations are in force, and beyond 100,000 new ones are refused: "+
				"lift those whose tokens have expired (weir token revoke --lift), and give new ones a --for that matches your tokens"))
	}
	return all
}

// whyUnsaved returns nil while the file has all revocations, or is about to. It does not wait for the disk.
func (r *Revocations) whyUnsaved() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.behind.IsZero():
		return nil
	case r.failure == nil && time.Since(r.behind) >= saveTimeout:
		return disk.ErrHangs
	}
	return r.failure
}

// Unsaved returns what the next process needs beside the file, for [Revocations.Inherit]; nil: the file has all.
func (r *Revocations) Unsaved() []byte {
	r.mu.Lock()
	behind := r.behind
	r.mu.Unlock()
	if behind.IsZero() {
		return nil
	}
	text, err := json.Marshal(r.kept())
	if err != nil {
		r.log.Error("restarting: the revocations that are not saved are lost", "error", err)
	}
	return text
}

// Inherit puts in force what the process before could not save.
func (r *Revocations) Inherit(unsaved []byte) {
	if len(unsaved) == 0 {
		return
	}
	var all []token.Revocation
	err := json.Unmarshal(unsaved, &all)
	if err == nil {
		_, err = r.addAll(all)
	}
	if err != nil {
		r.log.Error("restarted: the revocations that were not saved are lost", "error", err)
	}
}

// CheckWaiting calls check after revocations were added, until ctx is done: once for all that came
// meanwhile, since it goes over all waiting requests.
func (r *Revocations) CheckWaiting(ctx context.Context, check func()) error {
	for {
		select {
		case <-r.added:
		case <-ctx.Done():
			return nil
		}
		began := time.Now()
		check()
		if !backoff.Sleep(ctx, maxDuty*time.Since(began)) {
			return nil
		}
	}
}

// addAll puts revocations in force, and returns how many were not known.
func (r *Revocations) addAll(all []token.Revocation) (added int, err error) {
	for _, x := range all {
		if err := x.Check(); err != nil {
			return added, err
		}
		if r.add(x) {
			added++
		}
	}
	return added, nil
}

// add puts one in force, and reports whether it was not known.
func (r *Revocations) add(x token.Revocation) bool {
	added, err := r.Set.Keep(x, time.Now())
	if err != nil {
		r.log.Error("a revocation is not in force on this edge", "scope", x.By, "error", err)
	}
	if !added {
		return false
	}
	if r.o.file() != "" {
		r.mu.Lock()
		r.unsaved = append(r.unsaved, x)
		r.behind = cmp.Or(r.behind, time.Now())
		r.mu.Unlock()
	}
	loop.Wake(r.added) // the check to come sees this one too
	return true
}

// Apply puts a record of the cluster in force.
func (r *Revocations) Apply(record cluster.Record) {
	var x token.Revocation
	err := json.Unmarshal(record.Payload, &x)
	if err == nil {
		err = x.Check()
	}
	if err != nil {
		r.log.Error("an invalid revocation from another edge was ignored", "edge", record.Node, "error", err)
		return
	}
	switch b, isBlock := x.Block(); {
	case !r.add(x):
	case !isBlock:
		r.log.Info("tokens revoked", "scope", x.By, "until", x.Until, "edge", record.Node)
	case x.Before.IsZero():
		r.log.Info("block lifted", "scope", b.Kind, "edge", record.Node)
	default:
		r.log.Info("viewers blocked", "scope", b.Kind, "until", x.Until, "edge", record.Node)
	}
}

// LostRecords is called when records of the cluster were lost: the other edges may know revocations
// that this one does not receive, unless it pulls them.
func (r *Revocations) LostRecords() { r.lost.Add(1) }

// save writes what is not in the file yet: once for all callers that wait meanwhile. When it returns
// nil, all that was added before outlasts a crash, if there is a file at all.
func (r *Revocations) save() error {
	r.disk.mu.Lock()
	defer r.disk.mu.Unlock()
	file := r.o.file()
	if file != "" && r.disk.changed(file) { // by another process, whose revocations a rewrite would erase
		if n, err := r.load(file); err != nil || n < len(r.kept()) {
			r.disk.name = ""
			r.retry()
		}
	}
	r.mu.Lock()
	unsaved := r.unsaved
	rewrite := r.rewrite || file != r.saved // a reload named another one
	r.unsaved, r.rewrite, r.saved = nil, false, file
	r.mu.Unlock()
	if file == "" {
		r.disk.name = "" // it will lack what comes until there is one again
		r.noteWrite(nil)
		return nil
	}
	if len(unsaved) == 0 && !rewrite {
		return nil
	}
	if r.disk.name != file && r.o.File() == "" {
		_ = disk.OS().MkdirAll(filepath.Dir(file)) // the write reports a failure
	}
	err := r.disk.keep(file, unsaved, r.kept)
	if err != nil && len(r.kept()) > 0 { // an empty list only spares the next start a wait
		r.retry()
	}
	r.noteWrite(err)
	return err
}

// noteWrite notes how a write of all that was unsaved has ended.
func (r *Revocations) noteWrite(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failure = err
	switch {
	case err != nil && r.rewrite:
		r.behind = cmp.Or(r.behind, time.Now())
	case len(r.unsaved) > 0: // they came during the write
		r.behind = time.Now()
	default:
		r.behind = time.Time{}
	}
}

// retry has the next save write all revocations.
func (r *Revocations) retry() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rewrite = true
}

// sync saves what other edges revoked, and compacts the file now and then.
func (r *Revocations) sync() {
	if err := r.save(); err != nil {
		r.log.Error("revocations cannot be saved: after a restart this edge has to learn them from others", "file", r.o.file(), "error", err)
	}
	r.disk.mu.Lock()
	defer r.disk.mu.Unlock()
	if r.disk.fragmented(time.Now()) {
		r.compact()
	}
}

// compact writes the file as one list. The caller holds r.disk.mu.
func (r *Revocations) compact() {
	if err := r.disk.write(r.disk.name, r.kept()); err != nil && r.disk.name == "" {
		r.retry() // by save, which logs the error
	}
}

// close leaves one list in the file, which every version can read.
func (r *Revocations) close() {
	r.sync()
	r.disk.mu.Lock()
	defer r.disk.mu.Unlock()
	if r.disk.lines > 0 && r.disk.name != "" {
		r.compact()
	}
}
