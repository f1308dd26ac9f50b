package added

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"weir/internal/storage/records"
)

// blankChecksum matches the last line of a file that a release up to 1.2 wrote: the CRC-32 of the text before that line, with
// a space for each 0 and a tab for each 1.
var blankChecksum = regexp.MustCompile(`\n([ \t]{32})\s*$`)

// isEarlierFileEdited is [Channels.isEdited] for a file without the checksum's member.
func (c *Channels) isEarlierFileEdited(ctx context.Context, text []byte) (bool, error) {
	at := blankChecksum.FindSubmatchIndex(text)
	if at == nil {
		return c.migrate(ctx)
	}
	bits := strings.NewReplacer(" ", "0", "\t", "1").Replace(string(text[at[2]:at[3]]))
	return bits != fmt.Sprintf("%032b", crc32.ChecksumIEEE(text[:at[0]])), nil
}

// A history is how releases without records kept the channels of a pair: the last change of each key.
type history map[string]struct {
	Value json.RawMessage `json:"value"` // nil: it was removed
	Time  int64           `json:"time"`  // in Unix microseconds
	After int64           `json:"after"` // the Time of the change that it replaces, until the other origin has seen it
}

// historySuffix follows the name of the channels' file.
const historySuffix = ".changes"

func (h history) records() (all []records.Record) {
	for key, c := range h {
		all = append(all, records.Record{Kind: kind, Key: key, Value: compact(c.Value), Version: max(c.Time/1000, c.After/1000+1)})
	}
	return all
}

// migrate is the migration of a history beside the file: it merges that, and leaves it there. It reports whether the file
// was edited after the history was written.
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
