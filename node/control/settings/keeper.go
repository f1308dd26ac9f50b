// Package settings keeps the settings of a service the same on all its nodes.
//
// Origins and the encoders of a fleet read them from records. Edges find theirs in the origins' directories, and other
// encoders request theirs where they push. It promises that a node starts with the last copy that it had, that an origin
// which is behind takes no change back, and that an edge with the subscribers' secret heeds only origins that have it too.
// No secret of a setting is in a directory in the clear.
package settings

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
	"weir/node/config"
)

// A document is the settings as nodes store and send them. It never changes.
type document struct {
	Version int64 `json:"version"` // the highest of their records; it never falls on one node
	config.Service
}

func (d *document) text() []byte { return encode(d) }

// A savedCopy is the content of [Options.File].
type savedCopy struct {
	document
	InForce config.Values `json:"in_force,omitempty"` // [config.Service.Fallbacks]
}

func encode(value any) []byte {
	text, _ := json.Marshal(value) // it has only what JSON decodes to
	return text
}

// A Node is the config of a node, which takes settings as one of its layers.
type Node interface {
	// Apply puts in force those settings that fit the node. After an error nothing has changed.
	Apply(config.Service) error
	// Unfit says why the others were left out, by their keys.
	Unfit() map[string]string
	// Configs returns the config without settings and with them: each an *Origin, an *Edge or a *Serve.
	Configs() (base, loaded any)
	// Try returns the config that some settings would make, or what is wrong with it.
	Try(config.Service) (any, error)
}

// Options configures a [Keeper].
type Options struct {
	File       string // for the node's copy; "": it has no directory
	Encoder    bool   // the node stores no media, so it needs no fallbacks
	Node       Node
	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// A Keeper has a node go by the newest settings that it has received, and keeps them over a restart.
type Keeper struct {
	o       Options
	current atomic.Pointer[document]
	faults  sync.Map // errors, by the codes of their problems

	mu        sync.Mutex // is held while a document is applied and saved; guards the rest
	applied   []byte
	file      *disk.StateFile[savedCopy]
	fallbacks config.Values
}

// What may fail, as warnings begin.
var (
	applying  = problem.New(problem.SettingsNotApplied, "", "the service's settings are not in force")
	saving    = problem.New(problem.SettingsUnsaved, "", "a restart would lose the service's settings")
	receiving = problem.New(problem.SettingsStale, "", "this node keeps the last settings that it had")
	sealing   = problem.New(problem.SettingsUnsealed, "", "edges do not receive the setting "+config.CDNsKey)
)

const retryEvery = 2 * time.Second

// Open returns a Keeper that has applied the node's copy. A copy that cannot be read does not keep the node from starting.
func Open(o Options) *Keeper {
	k := &Keeper{o: o, applied: encode(config.Service{}), file: copyFile(o.File)}
	c, err := readCopy(k.file)
	k.file.Assume(*c)
	k.fallbacks = c.InForce
	if err != nil {
		o.Log.Warn("the copy of the service's settings cannot be read: defaults hold until the node has received them again", "file", o.File, "error", err)
	}
	k.take(&c.document)
	k.export()
	return k
}

// ReadSaved returns the settings in the [Options.File] of a node that need not run.
func ReadSaved(file string) (config.Service, error) {
	c, err := readCopy(copyFile(file))
	return c.Service, err
}

func copyFile(name string) *disk.StateFile[savedCopy] {
	return &disk.StateFile[savedCopy]{Name: name, DirMode: 0o750, Shared: true}
}

func readCopy(file *disk.StateFile[savedCopy]) (*savedCopy, error) {
	var c savedCopy
	if _, err := file.Load(&c); err != nil {
		return &savedCopy{}, err
	}
	return &c, nil
}

// File returns [Options.File].
func (k *Keeper) File() string { return k.o.File }

// Copy returns the content of [Options.File] for a new node with some parts. It has their secrets in the clear.
func (k *Keeper) Copy(parts api.Parts) []byte { return k.share(parts).text() }

func (k *Keeper) share(parts api.Parts) *document {
	d := k.current.Load()
	return &document{d.Version, config.Service{Settings: d.Settings.For(parts)}}
}

// Run retries what has failed, until ctx is done.
func (k *Keeper) Run(ctx context.Context) error {
	for range loop.OnBeat(ctx, retryEvery) {
		k.settle()
	}
	return nil
}

func (k *Keeper) take(d *document) {
	k.current.Store(d)
	k.settle()
}

// settle applies and saves the current document, unless that is done.
func (k *Keeper) settle() {
	k.mu.Lock()
	defer k.mu.Unlock()
	d := k.current.Load()
	k.report(applying, k.apply(d))
	k.report(saving, k.file.Save(savedCopy{*d, k.fallbacks}))
	k.report(sealing, k.checkSealable(d))
}

func (k *Keeper) apply(d *document) error {
	service := d.Service
	service.Fallbacks = k.fallbacks
	if text := encode(service); !bytes.Equal(text, k.applied) {
		if err := k.o.Node.Apply(service); err != nil {
			return err
		}
		k.applied = text
	}
	if !k.o.Encoder {
		k.fallbacks = service.NextFallbacks(k.o.Node.Unfit()) // a reload too can make a setting fit
	}
	return nil
}

// Err returns why the node has refused its current settings as a whole, or nil.
func (k *Keeper) Err() error {
	fault, _ := k.faults.Load(applying.Code)
	err, _ := fault.(error)
	return err
}

// report notes how something has ended, and logs when it starts to fail.
func (k *Keeper) report(what problem.Problem, err error) {
	if err == nil {
		k.faults.Delete(what.Code)
		return
	}
	_, known := k.faults.Swap(what.Code, err)
	if !known {
		k.o.Log.Warn(what.Text, "error", err)
	}
}

// Warnings says which settings are not in effect on this node, and why.
func (k *Keeper) Warnings() (all problem.List) {
	for _, what := range (problem.List{applying, saving, receiving, sealing}) {
		if err, fails := k.faults.Load(what.Code); fails {
			all = append(all, what.Because(err.(error)))
		}
	}
	unfit := k.o.Node.Unfit()
	for _, key := range slices.Sorted(maps.Keys(unfit)) {
		all = append(all, problem.Newf(problem.SettingIgnored, key, "this node ignores the setting %s: %s", key, unfit[key]))
	}
	return all
}

// takeNewest takes the newest of the documents that origins have sent, unless the node has a newer one.
func (k *Keeper) takeNewest(all []*document) error {
	own := k.current.Load()
	next := *all[0]
	for _, d := range all {
		if d.Version > next.Version {
			next = *d
		}
	}
	if next.Version < own.Version {
		return fmt.Errorf("its origins have older ones, as after a restore: set any key with weir settings, or restart this node without %s", cmp.Or(k.o.File, "a copy"))
	}
	k.take(&next)
	return nil
}
