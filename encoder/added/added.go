// Package added stores the channels that operators add or stop by the API, as records.
//
// It also keeps them in a file that operators may edit while weir is stopped. It promises that in a pair a copy of that
// file, however old, removes and replaces nothing.
package added

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/problem"
	"weir/internal/storage/records"
)

// A channel has two records, so that a new definition on one origin and a stop on the other both hold: its definition
// under its name, and whether it is on air under its name and onAirSuffix.
const (
	kind        = "channel"
	onAirSuffix = "/on_air"
)

// texts are JSON values: the entries of channels in the form of the config file, or the values of records.
type texts = map[string]json.RawMessage

// Options configures [Channels].
type Options struct {
	Records records.Store
	File    string // encoder.channels_file; "": none
	Paired  bool   // another origin has the same records
	// Fetch brings into Records what other origins have written. It is called before each change, and may be nil.
	Fetch func(context.Context) error
	// ReadOthers reads the other records of [Channels.DefineWith]. Changes of channels come into force only after it has
	// succeeded. It may be nil.
	ReadOthers func(context.Context) error
	Log        *slog.Logger
}

// Channels are the channels that operators added or stopped.
type Channels struct {
	opts Options
	feed *records.Feed

	index // changed by the feed

	extraFeed  *records.Feed
	extraTimes sync.Map // an ExtraTime by channel; changed by extraFeed

	mu        sync.Mutex // is held through writes, so readers must not wait for it; guards the next four
	saved     texts      // the entries that the file has; nil: it has to be written
	rendering rendering  // of saved; nil: this process has not written the file
	compared  uint64     // the revision with which saved was last compared
	ahead     []string   // the channels that were saved before their records were written

	failure atomic.Pointer[string] // why the entries or the file are behind the records; nil: they are not
}

// Open returns the channels of the records and of the file.
func Open(o Options) (*Channels, error) {
	c := &Channels{opts: o}
	c.feed = records.NewFeed(othersFirst{o.Records, o.ReadOthers}, kind, c.apply)
	c.extraFeed = records.NewFeed(o.Records, extraTimeKind, c.applyExtraTimes)
	if err := c.syncFeeds(); err != nil {
		return nil, err
	}
	if o.File != "" {
		if err := c.readFile(); err != nil {
			return nil, fmt.Errorf("encoder.channels_file: %s: %w", o.File, err)
		}
	}
	c.CatchUp()
	return c, nil
}

// othersFirst is a store that returns changes only when the records that were written with them have been read.
type othersFirst struct {
	records.Store
	readOthers func(context.Context) error
}

// Changes implements [records.Store].
func (s othersFirst) Changes(ctx context.Context, kind string, after uint64) ([]records.Record, error) {
	page, err := s.Store.Changes(ctx, kind, after)
	if err != nil || len(page) == 0 || s.readOthers == nil {
		return page, err
	}
	return page, s.readOthers(ctx)
}

// all returns a copy of all entries.
func (c *Channels) all() texts {
	entries := texts{}
	for name, x := range c.each {
		if x.entry != nil {
			entries[name] = x.entry
		}
	}
	return entries
}

// Definition returns how a channel is to be encoded; nil: it was not added.
func (c *Channels) Definition(name string) json.RawMessage {
	if x := c.get(name); x.isAdded() {
		return x.entry
	}
	return nil
}

// isStopAlone reports whether a channel was stopped, and not added: the config file has the rest.
func isStopAlone(text json.RawMessage) bool {
	var fields texts
	return mayStop(text) && json.Unmarshal(text, &fields) == nil && len(fields) == 1 && fields["on_air"] != nil
}

// mayStop spares most entries from being parsed.
func mayStop(text json.RawMessage) bool { return bytes.Contains(text, []byte(`"on_air"`)) }

// IsStopped reports whether an operator stopped the channel.
func (c *Channels) IsStopped(name string) bool {
	var fields struct {
		OnAir *bool `json:"on_air"`
	}
	text := c.get(name).entry
	return mayStop(text) && json.Unmarshal(text, &fields) == nil && fields.OnAir != nil && !*fields.OnAir
}

// Stopped returns the channels that an operator stopped.
func (c *Channels) Stopped() []string {
	return slices.DeleteFunc(slices.Collect(maps.Keys(c.all())), func(name string) bool { return !c.IsStopped(name) })
}

// Define adds a channel, or replaces its definition. The text is a JSON object.
func (c *Channels) Define(name string, text json.RawMessage) error {
	return c.DefineAll(texts{name: text})
}

// Update is Define with the text that define returns. That gets the channel's [Channels.Version], and no other change
// comes in between.
func (c *Channels) Update(name string, define func(version string) (json.RawMessage, error)) error {
	c.fetch()
	return c.change([]string{name}, func(read channels) (texts, error) {
		text, err := define(read[name].version())
		return valuesOf(texts{name: text}), err
	}, false)
}

// UpdateAll is Update for many channels in one write. A channel stays as it is if define returns nil for it.
func (c *Channels) UpdateAll(names []string, define func(name string) json.RawMessage) error {
	c.fetch()
	return c.change(names, func(channels) (texts, error) {
		entries := texts{}
		for _, name := range names {
			if text := define(name); text != nil {
				entries[name] = text
			}
		}
		return valuesOf(entries), nil
	}, false)
}

// Version returns a text that changes with a channel's definition, and when it is started or stopped.
func (c *Channels) Version(name string) string { return c.get(name).version() }

// DefineAll adds or replaces many channels in one write.
func (c *Channels) DefineAll(entries map[string]json.RawMessage) error {
	for name, text := range entries {
		if text != nil && !json.Valid(text) {
			return fmt.Errorf("channel %s: the definition is not JSON", name)
		}
	}
	names := slices.Collect(maps.Keys(entries))
	return c.overwrite(names, valuesOf(entries), false)
}

// DefineWith is DefineAll together with other records, in one write. The error is [records.ErrChanged] if a channel no
// longer has the [Channels.Version] that versions has for it.
func (c *Channels) DefineWith(entries map[string]json.RawMessage, versions map[string]string, others []records.Change) error {
	return c.change(slices.Collect(maps.Keys(entries)), func(read channels) (texts, error) {
		for name, x := range read {
			if x.version() != versions[name] {
				return nil, fmt.Errorf("channel %s: %w", name, records.ErrChanged)
			}
		}
		return valuesOf(entries), nil
	}, false, others...)
}

// WasRemoved reports whether a channel had a definition, and has none now.
func (c *Channels) WasRemoved(name string) bool {
	x := c.get(name)
	return x.definition.Version != 0 && !x.isAdded()
}

// Remove deletes a channel's definition and its stopped state.
func (c *Channels) Remove(name string) error {
	if err := c.Define(name, nil); err != nil || !c.IsStopped(name) {
		return err
	}
	return c.Define(name, nil) // the other origin's stop arrived meanwhile, in a record that the removal did not write
}

// SetOnAir starts or stops a channel, which may be one of the config file. It counts as a change also if nothing
// changes here: the other origin may differ.
func (c *Channels) SetOnAir(name string, on bool) error {
	return c.overwrite([]string{name}, texts{name + onAirSuffix: json.RawMessage(strconv.FormatBool(on))}, true)
}

const (
	fetchWithin = time.Second
	maxAttempts = 4
)

// fetch lets a change replace what an operator has just done at another origin. Otherwise the two would conflict, and
// the earlier one might win.
func (c *Channels) fetch() {
	if c.opts.Fetch == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), fetchWithin)
	defer cancel()
	_ = c.opts.Fetch(ctx) // changes go on in a split, of which the origin warns by itself
}

// overwrite is change for values that hold whatever the records say. It starts again if a record of another origin arrives
// while it writes the file.
func (c *Channels) overwrite(names []string, values texts, alsoEqual bool) (err error) {
	for range maxAttempts {
		c.fetch()
		err = c.change(names, func(channels) (texts, error) { return values, nil }, alsoEqual)
		if !errors.Is(err, records.ErrChanged) {
			break
		}
	}
	return err
}

// change writes values to the file and then to the records, so that a lone origin's file never lacks a confirmed change.
// The values are those of the named channels.
func (c *Channels) change(names []string, next func(channels) (texts, error), alsoEqual bool, others ...records.Change) error {
	defer c.CatchUp() // which takes the file back if the records refuse
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.feed.Sync(context.Background()); err != nil {
		return err
	}
	read := c.lookUp(names)
	values, err := next(read)
	if err != nil {
		return err
	}
	if err := c.save(read, values); err != nil {
		return err
	}
	return c.write(read, values, alsoEqual, others...)
}

// lookUp returns some channels as they are now.
func (c *Channels) lookUp(names []string) channels {
	some := make(channels, len(names))
	for _, name := range names {
		some[name] = c.get(name)
	}
	return some
}

// write puts values in the records, in place of those that were read.
func (c *Channels) write(read channels, values texts, alsoEqual bool, others ...records.Change) error {
	changes := slices.Clone(others) // first, since other nodes receive a large write in pages
	for _, key := range slices.Sorted(maps.Keys(values)) {
		was, value := read[nameOf(key)], values[key]
		if old := was.record(key); alsoEqual || !bytes.Equal(value, old.Value) {
			changes = append(changes, records.Change{Kind: kind, Key: key, Value: value, Replaces: old.Version, ByField: true})
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return c.opts.Records.Write(context.Background(), changes...)
}

// Sync puts in force what the records have now. It does not wait for a change that is being written.
func (c *Channels) Sync() {
	if err := c.syncFeeds(); err != nil {
		c.fail(err)
	}
}

func (c *Channels) syncFeeds() error {
	return errors.Join(c.feed.Sync(context.Background()), c.extraFeed.Sync(context.Background()))
}

// CatchUp is Sync that also writes the file. A failure is a warning: the records keep the channels.
func (c *Channels) CatchUp() {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.syncFeeds()
	if err == nil {
		err = c.save(nil, nil)
	}
	if err == nil {
		c.failure.Store(nil)
	} else {
		c.fail(err)
	}
}

func (c *Channels) fail(err error) {
	before := c.failure.Swap(new(err.Error()))
	if before == nil {
		c.opts.Log.Warn("added channels cannot be brought up to date, retrying", "error", err)
	}
}

// retryEvery is how often a CatchUp that has failed is repeated.
const retryEvery = 5 * time.Second

// Run follows the records, which the other origin changes too, and calls changed after that. It returns when ctx is done.
func (c *Channels) Run(ctx context.Context, changed func()) {
	defer c.CatchUp()
	for ctx.Err() == nil {
		next, extended := c.opts.Records.Changed(kind), c.opts.Records.Changed(extraTimeKind)
		c.CatchUp()
		changed()
		var retry <-chan time.Time
		if c.failure.Load() != nil {
			retry = time.After(retryEvery)
		}
		select {
		case <-next:
		case <-extended:
		case <-retry:
		case <-ctx.Done():
		}
	}
}

// Warnings returns what operators should know about the channels.
func (c *Channels) Warnings() problem.List {
	if why := c.failure.Load(); why != nil {
		return problem.List{problem.New(problem.AddedChannelsStale, "", "added channels cannot be brought up to date: "+*why)}
	}
	return nil
}

// valuesOf returns the two values of each entry, in one spelling however the entry is written.
func valuesOf(entries texts) texts {
	values := texts{}
	for name, text := range entries {
		var fields texts
		if json.Unmarshal(text, &fields) != nil { // no object: the node warns of it
			values[name], values[name+onAirSuffix] = compact(text), nil
			continue
		}
		values[name], values[name+onAirSuffix] = nil, compact(fields["on_air"])
		delete(fields, "on_air")
		if len(fields) > 0 {
			values[name] = compact(fields)
		}
	}
	return values
}

// join returns the entry of two values. A channel that is only on air has none.
func join(definition, onAir json.RawMessage) json.RawMessage {
	fields := texts{}
	if onAir == nil || definition == nil && string(onAir) == "true" || definition != nil && (json.Unmarshal(definition, &fields) != nil || fields == nil) {
		return definition
	}
	fields["on_air"] = onAir
	return compact(fields)
}

// compact returns the JSON of values that were read from JSON, without white space; nil for null.
func compact(v any) json.RawMessage {
	text, err := json.Marshal(v)
	if err != nil {
		panic("BUG: added: " + err.Error())
	}
	if string(text) == "null" {
		return nil
	}
	return text
}
