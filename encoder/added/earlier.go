package added

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strconv"
	"time"

	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// A history is how releases without records kept the channels of a pair: the last change of each key.
type history map[string]struct {
	Value json.RawMessage `json:"value"` // nil: it was removed
	Time  int64           `json:"time"`  // in Unix microseconds
	After int64           `json:"after"` // the Time of the change that it replaces, until the other origin has seen it
}

const (
	historySuffix = ".changes" // after the name of the channels' file
	maxHistory    = 64 << 20
)

func (h history) records() (all []records.Record) {
	for key, c := range h {
		all = append(all, records.Record{Kind: kind, Key: key, Value: compact(c.Value), Version: max(c.Time/1000, c.After/1000+1)})
	}
	return all
}

// migrate merges the history beside the file, if there is one, and leaves it there. It reports whether the file was
// edited after the history was written.
func (c *Channels) migrate(ctx context.Context) (edited bool, _ error) {
	name := c.opts.File + historySuffix
	var h history
	text, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(text, &h)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			c.opts.Log.Warn("when added channels were changed is not known: the other origin's win where the two differ", "file", name, "error", err)
		}
		return true, nil
	}
	all, values := h.records(), texts{}
	for _, r := range all {
		values[r.Key] = r.Value
	}
	if err := c.opts.Records.Merge(ctx, false, all...); err != nil {
		return false, fmt.Errorf("migrate %s: %w", name, err)
	}
	file, err1 := os.Stat(c.opts.File)
	noted, err2 := os.Stat(name)
	if err := errors.Join(err1, err2, c.feed.Sync(ctx)); err != nil {
		return false, err
	}
	return !equal(c.saved, entriesOf(values)) && !file.ModTime().Before(noted.ModTime()), nil
}

// An EarlierPeer is an origin.Shared that takes the channels from a peer whose release has no records. Without a file
// that peer has the only copy, and loses it when it is upgraded.
type EarlierPeer struct{ Records *records.DB }

// Name implements origin.Shared.
func (EarlierPeer) Name() string { return "added channels" }

// Digest implements origin.Shared.
func (EarlierPeer) Digest() string { return "none" }

// Serve implements origin.Shared. It sends no changes: such a peer cannot tell whether this origin's store is foreign.
func (EarlierPeer) Serve(context.Context, *web.Request) (*web.Response, error) {
	return web.NewResponse(http.StatusOK, web.Bytes(fmt.Appendf(nil, `{"now":%d}`, time.Now().UnixMicro())), "Content-Type", "application/json"), nil
}

// Pull implements origin.Shared.
func (p EarlierPeer) Pull(ctx context.Context, peer web.Handler) error {
	resp, err := peer.Serve(ctx, &web.Request{Method: http.MethodGet, Path: "/all", Query: "now=" + strconv.FormatInt(time.Now().UnixMicro(), 10)})
	if err != nil {
		return err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return fmt.Errorf("the other origin responds with status %d", resp.Status)
	}
	var theirs struct {
		Changes history `json:"changes"`
	}
	text, err := web.ReadAll(ctx, resp.Body, maxHistory)
	if err == nil {
		err = json.Unmarshal(text, &theirs)
	}
	if err != nil {
		return fmt.Errorf("read the other origin's response: %w", err)
	}
	return p.Records.MergeEarlierPeer(theirs.Changes.records())
}
