// Package added stores the channels that operators add or stop by the API.
//
// It promises that, given a file, each accepted change is written to it and survives a restart, and that the
// origins of a pair end up with the same channels.
package added

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
)

// Channels are the channels that operators added or stopped.
type Channels struct {
	file string   // "": in memory alone
	pair *pairing // nil: the node is alone

	mu      sync.Mutex                                 // is held through writes to the file, so viewers must not wait for it
	entries atomic.Pointer[map[string]json.RawMessage] // in the form of the config file; replaced under mu, never changed
}

// Read loads the channels from a file. A missing file has no channels. With an empty name, channels are kept in
// memory only.
func Read(file string) (*Channels, error) {
	c := &Channels{file: file}
	if file == "" {
		return c, nil
	}
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err == nil {
		c.entries.Store(&map[string]json.RawMessage{})
		err = json.Unmarshal(text, c.entries.Load())
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return c, nil
}

func (c *Channels) all() map[string]json.RawMessage {
	if all := c.entries.Load(); all != nil {
		return *all
	}
	return nil
}

// Names returns the channels that were added, in order.
func (c *Channels) Names() (names []string) {
	for name, text := range c.all() {
		if !isStopAlone(text) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Definition returns how a channel is to be encoded; nil: it was not added.
func (c *Channels) Definition(name string) json.RawMessage {
	text := c.all()[name]
	if text == nil || isStopAlone(text) {
		return nil
	}
	return text
}

// isStopAlone reports whether a channel was stopped, and not added: the config file has the rest.
func isStopAlone(text json.RawMessage) bool {
	var fields map[string]json.RawMessage
	return json.Unmarshal(text, &fields) == nil && len(fields) == 1 && fields["on_air"] != nil
}

// IsStopped reports whether an operator stopped the channel.
func (c *Channels) IsStopped(name string) bool {
	var fields struct {
		OnAir *bool `json:"on_air"`
	}
	return json.Unmarshal(c.all()[name], &fields) == nil && fields.OnAir != nil && !*fields.OnAir
}

// Stopped returns the channels that an operator stopped.
func (c *Channels) Stopped() []string {
	return slices.DeleteFunc(slices.Collect(maps.Keys(c.all())), func(name string) bool { return !c.IsStopped(name) })
}

// Define adds a channel, or replaces its definition. The text is a JSON object.
func (c *Channels) Define(name string, text json.RawMessage) error {
	if text != nil && !json.Valid(text) {
		return fmt.Errorf("channel %s: the definition is not JSON", name)
	}
	return c.change(name, true, func(json.RawMessage) (json.RawMessage, error) { return text, nil })
}

// DefineAll adds or replaces many channels in one write.
func (c *Channels) DefineAll(texts map[string]json.RawMessage) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.put(texts)
	if err == nil && c.pair != nil {
		c.note(true, slices.Collect(maps.Keys(texts))...)
	}
	return err
}

// Remove deletes a channel's definition and its stopped state.
func (c *Channels) Remove(name string) error { return c.Define(name, nil) }

// SetOnAir starts or stops a channel, which may be one of the config file.
func (c *Channels) SetOnAir(name string, on bool) error {
	return c.change(name, false, func(text json.RawMessage) (json.RawMessage, error) {
		fields := map[string]json.RawMessage{}
		if text != nil {
			if err := json.Unmarshal(text, &fields); err != nil {
				return nil, err
			}
		}
		fields["on_air"] = json.RawMessage(strconv.FormatBool(on))
		if on && len(fields) == 1 {
			return nil, nil
		}
		return json.Marshal(fields)
	})
}

// change edits a channel's entry, and returns when the file is written. A nil entry means none. defines: the
// change is to more than whether the channel is on air.
func (c *Channels) change(name string, defines bool, edit func(json.RawMessage) (json.RawMessage, error)) error {
	c.mu.Lock() // held during the write, so that the file ends up with the last change
	defer c.mu.Unlock()
	text, err := edit(c.all()[name])
	if err == nil && (text != nil || c.all()[name] != nil) {
		err = c.put(map[string]json.RawMessage{name: text})
	}
	if err == nil && c.pair != nil { // also if nothing changes here: the other origin may differ
		c.note(defines, name)
	}
	return err
}

// put replaces entries. The caller holds c.mu.
func (c *Channels) put(texts map[string]json.RawMessage) error {
	next := map[string]json.RawMessage{}
	maps.Copy(next, c.all())
	for name, text := range texts {
		if next[name] = text; text == nil {
			delete(next, name)
		}
	}
	if c.file != "" {
		if err := write(c.file, next); err != nil {
			return err
		}
	}
	c.entries.Store(&next)
	return nil
}

// write replaces a file as a whole. Only its owner may read it: inputs may have passwords in them.
func write(name string, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // a no-op after the rename
	_, err = f.Write(append(text, '\n'))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), name)
}
