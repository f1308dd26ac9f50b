package secrets

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
)

// Options configures a [Keeper]. All fields but Registerer are required.
type Options struct {
	Ledger *Ledger
	Name   string   // of the node
	Parts  []string // what it runs, such as [api.PartEdge]
	// Held returns the secrets of its config.
	Held func() []Held
	// Earliest returns when a secret of a kind may take over on this node, or why none may; zero: at any time.
	Earliest func(kind string) (time.Time, error)
	// Apply puts in force what the ledger makes of its config now.
	Apply func() error
	// Recorded has the secrets that are in the node's records instead, by their names. It may be nil.
	Recorded map[string]Recorded
	// Groups are the nodes that it reaches.
	Groups     []Group
	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// A Keeper has a node follow its ledger, and keeps that the same as those of the other nodes.
type Keeper struct {
	o        Options
	id       string
	changing sync.Mutex // is held through an operator's change
	fault    atomic.Pointer[error]

	applying sync.Mutex // guards applied
	applied  string     // the phase of the ledger that is in force
}

// NewKeeper returns a Keeper that has applied nothing yet.
func NewKeeper(o Options) *Keeper {
	exportFormers(o.Registerer, o.Ledger)
	return &Keeper{o: o, id: rand.Text()}
}

// Run puts each change in force at its time, and catches up with the other nodes, until ctx is done.
func (k *Keeper) Run(ctx context.Context) error {
	var asking sync.WaitGroup
	defer asking.Wait()
	for _, g := range k.o.Groups {
		asking.Go(func() { k.catchUp(ctx, g) })
	}
	for range loop.OnBeat(ctx, time.Second) {
		_ = k.take(nil) // Warnings has the error
	}
	return nil
}

// take merges replacements into the ledger, and returns when all of it is in force.
func (k *Keeper) take(theirs []replacement) error {
	k.applying.Lock()
	defer k.applying.Unlock()
	err := k.o.Ledger.merge(theirs)
	if failure := k.apply(); failure != nil { // a former secret ends also on a full disk
		err = failure
	}
	if err == nil {
		k.fault.Store(nil)
		return nil
	}
	before := k.fault.Swap(&err)
	if before == nil {
		k.o.Log.Error("a change of secrets is not in force, retrying", "error", err)
	}
	return err
}

func (k *Keeper) apply() error {
	phase := k.o.Ledger.phase(time.Now())
	if phase == k.applied {
		return nil
	}
	if err := k.o.Apply(); err != nil {
		return err
	}
	k.applied = phase
	changed, err := k.o.Ledger.Save(k.o.Held())
	for _, file := range changed {
		k.o.Log.Info("a file has the secret that has replaced its former one", "file", file)
	}
	if err != nil {
		k.o.Log.Warn("a file keeps a secret that was replaced: the node uses the new one, and weir secret save updates the file", "error", err)
	}
	return nil
}

// Warnings returns what operators have to settle.
func (k *Keeper) Warnings() problem.List {
	if fault := k.fault.Load(); fault != nil {
		return problem.List{problem.Newf(problem.SecretsNotApplied, "", "a change of secrets is not in force: %v", *fault)}
	}
	return nil
}

// report returns this node's secrets.
func (k *Keeper) report() api.NodeSecrets {
	n := api.NodeSecrets{ID: k.id, Name: k.o.Name, Parts: k.o.Parts, Secrets: []api.Secret{}, Replaces: slices.Sorted(slices.Values(secret.Names()))}
	all := k.o.Held()
	for _, h := range all {
		if h.Text == "" {
			continue
		}
		s := k.describe(h, all)
		says := func(o api.Secret) bool {
			return o.Name == s.Name && o.ID == s.ID && o.Obstacle == s.Obstacle && (o.File == s.File || !s.Outdated)
		}
		if !slices.ContainsFunc(n.Secrets, says) {
			n.Secrets = append(n.Secrets, s)
		}
	}
	n.Secrets = append(n.Secrets, k.describeRecorded()...)
	return n
}

func (k *Keeper) describe(h Held, all []Held) api.Secret {
	if h.Key == keySets {
		return api.Secret{Name: h.Kind, ID: idOf(h.Kind, h.Text), Obstacle: "it fetches the key by " + keySets +
			", so it would refuse new links at first, and former ones from its next fetch on: add the public half to its tokens.keys"}
	}
	now := time.Now()
	terms := k.o.Ledger.succession(h.Kind, h.Text, now).counting(now)
	s := api.Secret{Name: h.Kind, ID: terms[0].id, Until: terms[0].until, File: h.File}
	for _, t := range terms[1:] {
		other := api.SecretTerm{ID: t.id, Until: t.until}
		if now.Before(t.from) {
			other = api.SecretTerm{ID: t.id, From: t.from}
		}
		s.Others = append(s.Others, other)
	}
	_, s.Outdated, _ = k.o.Ledger.updated(h.Kind, h.File) // a reload reports a file that cannot be read
	if s.Outdated {
		s.SharedWith = sharedWith(h.Kind, h.File, all)
	}
	earliest, err := k.o.Earliest(h.Kind)
	s.Earliest = earliest
	if err != nil {
		s.Obstacle = err.Error()
	} else if len(k.o.Ledger.files) == 0 && h.Kind != api.SecretFleet { // the database keeps that
		s.Obstacle = "it has no directory, so a restart would bring the former secret back: set store.dir, cluster.state_dir or encoder.channels_file"
	}
	return s
}
