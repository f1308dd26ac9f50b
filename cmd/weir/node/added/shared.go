package added

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"os"
	"reflect"
	"strconv"
	"sync/atomic"
	"time"

	"weir/internal/web"
)

// historySuffix makes the name of the file that says when each channel was changed. The channels' own file stays as
// a lone origin reads and writes it.
const historySuffix = ".changes"

// maxCollection is the most bytes that the other origin's collection may have.
const maxCollection = 64 << 20

// pairing is what the channels of an origin in a pair have besides their entries.
type pairing struct {
	log     *slog.Logger
	now     func() time.Time
	history history // guarded by Channels.mu; replaced, never changed
	digest  atomic.Pointer[string]
	unsaved atomic.Pointer[string] // why the files are behind; nil: they are not
	pulled  atomic.Bool
	changed chan struct{}
}

// ReadShared is [Read] for an origin of a pair. The channels are an origin.Shared collection, in which the last change
// wins, also if the clocks of the origins differ.
func ReadShared(file string, log *slog.Logger) (*Channels, error) {
	c, err := Read(file)
	if err != nil {
		return nil, err
	}
	c.pair = &pairing{log: log, now: time.Now, changed: make(chan struct{}, 1)}
	h := history{}
	if info, err := os.Stat(file); err == nil { // a file that is lost removes nothing from the other origin
		if h, err = readHistory(file + historySuffix); err != nil {
			log.Warn("when added channels were changed is not known: all count as changed when encoder.channels_file was written", "file", file+historySuffix, "error", err)
		}
		h.adopt(c.all(), info.ModTime())
	}
	c.pair.set(h)
	return c, nil
}

// readHistory returns the history in a file, which is empty after an error.
func readHistory(file string) (history, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return history{}, nil
	}
	var h history
	if err == nil {
		err = json.Unmarshal(text, &h)
	}
	if err != nil || h == nil {
		return history{}, err
	}
	for key, c := range h {
		c.Value = compact(c.Value)
		h[key] = c
	}
	return h, nil
}

// set puts a history in force.
func (p *pairing) set(h history) {
	h.trim()
	sum := sha256.Sum256(marshal(h))
	p.history = h
	p.digest.Store(new(hex.EncodeToString(sum[:16])))
}

// note records an operator's change of channels, whose entries are in force. The caller holds c.mu.
func (c *Channels) note(defined bool, names ...string) {
	h, now := maps.Clone(c.pair.history), c.pair.now()
	for _, name := range names {
		definition, onAir := split(c.all()[name])
		if h.set(name+onAirSuffix, onAir, now); defined {
			h.set(name, definition, now)
		}
	}
	c.pair.set(h)
	c.save(false)
}

// save writes the history, and before it the entries if they have changed or were not written. A failure is a warning:
// the channels run, and the other origin has them. The caller holds c.mu.
func (c *Channels) save(entries bool) {
	if c.file == "" {
		return
	}
	var err error
	if _, missing := os.Stat(c.file); entries || missing != nil || c.pair.unsaved.Load() != nil {
		err = write(c.file, c.all())
	}
	if err == nil {
		err = write(c.file+historySuffix, c.pair.history)
	}
	if err == nil {
		c.pair.unsaved.Store(nil)
	} else if c.pair.unsaved.Swap(new(err.Error())) == nil {
		c.pair.log.Warn("added channels cannot be written to encoder.channels_file, retrying: they run, and after a restart they come from the other origin", "error", err)
	}
}

// saveEvery is how often files are written again that could not be.
const saveEvery = 5 * time.Second

// Run repeats a write that has failed, until ctx is done and once more then.
func (c *Channels) Run(ctx context.Context) {
	for tick := time.Tick(saveEvery); ctx.Err() == nil; {
		select {
		case <-tick:
		case <-ctx.Done():
		}
		c.mu.Lock()
		if c.pair.unsaved.Load() != nil {
			c.save(true)
		}
		c.mu.Unlock()
	}
}

// Warnings returns what operators should know about the collection.
func (c *Channels) Warnings() []string {
	if c.pair == nil {
		return nil
	}
	if why := c.pair.unsaved.Load(); why != nil {
		return []string{"added channels cannot be written to encoder.channels_file: " + *why}
	}
	return nil
}

// Changed yields a value after the other origin's changes were merged.
func (c *Channels) Changed() <-chan struct{} { return c.pair.changed }

// Pulled reports whether the other origin's collection was merged since the start.
func (c *Channels) Pulled() bool { return c.pair.pulled.Load() }

// Name implements origin.Shared.
func (c *Channels) Name() string { return "added channels" }

// Digest implements origin.Shared.
func (c *Channels) Digest() string { return *c.pair.digest.Load() }

// A collection is what the origins exchange.
type collection struct {
	Now     int64   `json:"now"` // the sender's clock, in Unix microseconds
	Changes history `json:"changes"`
}

// Serve implements origin.Shared: it answers with the whole collection.
func (c *Channels) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	query, _ := url.ParseQuery(req.Query) // what cannot be read is missing
	theirs, err := strconv.ParseInt(query.Get("now"), 10, 64)
	if err != nil {
		return nil, web.Errorf(http.StatusBadRequest, "%s: the request does not say the time of the other origin", c.Name())
	}
	h := c.merge(collection{Now: theirs})
	return web.NewResponse(http.StatusOK, web.Bytes(marshal(collection{c.pair.now().UnixMicro(), h})), "Content-Type", "application/json"), nil
}

// Pull implements origin.Shared.
func (c *Channels) Pull(ctx context.Context, peer web.Handler) error {
	resp, err := peer.Serve(ctx, &web.Request{Method: http.MethodGet, Path: "/all", Query: "now=" + strconv.FormatInt(c.pair.now().UnixMicro(), 10)})
	if err != nil {
		return err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return fmt.Errorf("the other origin answers with status %d", resp.Status)
	}
	var theirs collection
	text, err := web.ReadAll(ctx, resp.Body, maxCollection)
	if err == nil {
		err = json.Unmarshal(text, &theirs)
	}
	if err != nil {
		return fmt.Errorf("read the other origin's response: %w", err)
	}
	for key, x := range theirs.Changes {
		theirs.Changes[key] = change{Value: compact(x.Value), Time: x.Time}
	}
	c.merge(theirs)
	c.pair.pulled.Store(true)
	return nil
}

// merge takes in the other origin's clock and changes, and returns the history then.
func (c *Channels) merge(theirs collection) history {
	ahead := time.UnixMicro(theirs.Now).Sub(c.pair.now())
	c.mu.Lock()
	defer c.mu.Unlock()
	h := maps.Clone(c.pair.history)
	h.settle(ahead)
	h.merge(theirs.Changes)
	if h.trim(); reflect.DeepEqual(h, c.pair.history) {
		return h
	}
	entries := h.entries()
	changed := !reflect.DeepEqual(entries, c.pair.history.entries())
	if changed {
		c.entries.Store(&entries)
		select {
		case c.pair.changed <- struct{}{}:
		default:
		}
	}
	c.pair.set(h)
	c.save(changed)
	return h
}
