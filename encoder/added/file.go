package added

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"weir/internal/format/textfile"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
)

// ignoredSuffix makes the name under which an outdated file is kept.
const ignoredSuffix = ".ignored"

func equal(a, b texts) bool {
	return maps.EqualFunc(a, b, func(x, y json.RawMessage) bool { return bytes.Equal(x, y) })
}

// entriesOf undoes valuesOf.
func entriesOf(values texts) texts {
	all, entries := channels{}, texts{}
	all.putValues(values)
	for name, c := range all {
		if c.entry != nil {
			entries[name] = c.entry
		}
	}
	return entries
}

// putValues replaces records by values without a version.
func (all channels) putValues(values texts) {
	for key, value := range values {
		all.put(records.Record{Key: key, Value: value})
	}
}

// save writes the entries to the file, with new values for the channels that were read. Only its owner may read it:
// inputs may have passwords in them. The caller holds c.mu.
func (c *Channels) save(read channels, values texts) error {
	if c.opts.File == "" {
		return nil
	}
	names, revision := c.ChangedSince(c.compared)
	names = append(names, c.ahead...)
	if c.compared == 0 { // the file may have channels without records
		names = slices.AppendSeq(names, maps.Keys(c.saved))
	}
	wanted := c.lookUp(names)
	maps.Copy(wanted, read)
	wanted.putValues(values)
	changes := texts{}
	for name, x := range wanted {
		if !bytes.Equal(x.entry, c.saved[name]) {
			changes[name] = x.entry
		}
	}
	if c.saved == nil || len(changes) > 0 {
		if err := c.writeFile(changes); err != nil {
			return fmt.Errorf("encoder.channels_file: %w", err)
		}
	}
	c.compared = revision
	c.ahead = slices.Collect(maps.Keys(read))
	return nil
}

// writeFile replaces some entries of the file, and removes those that are nil. The caller holds c.mu.
func (c *Channels) writeFile(changes texts) (err error) {
	if c.rendering == nil {
		c.rendering, err = rendering{}.with(c.saved)
		if err != nil {
			return err
		}
	}
	next, err := c.rendering.with(changes)
	if err != nil {
		return err
	}
	if err := disk.ReplaceShared(disk.Private(), c.opts.File, next.text()); err != nil {
		return err
	}
	c.rendering = next
	if c.saved == nil {
		c.saved = texts{}
	}
	for name, entry := range changes {
		if entry == nil {
			delete(c.saved, name)
		} else {
			c.saved[name] = entry
		}
	}
	return nil
}

// parse returns the values of the records that a file describes.
func parse(text []byte) (texts, error) {
	var entries texts
	err := json.Unmarshal(textfile.UTF8(text), &entries)
	return valuesOf(entries), err
}

func unversioned(values texts) (all []records.Record) {
	for key, value := range values {
		if value != nil {
			all = append(all, records.Record{Kind: kind, Key: key, Value: value})
		}
	}
	return all
}

// RecordsOf returns the channels in the text of a file, as records of version 0.
func RecordsOf(text []byte) ([]records.Record, error) {
	values, err := parse(text)
	return unversioned(values), err
}

// readFile takes the file into the records. On a lone origin the file wins, and in a pair only an edit does.
func (c *Channels) readFile() error {
	ctx := context.Background()
	text, err := os.ReadFile(c.opts.File)
	if errors.Is(err, fs.ErrNotExist) { // a file that is lost removes nothing
		c.saved = texts{}
		return nil
	}
	var values texts
	if err == nil {
		values, err = parse(text)
	}
	if err != nil {
		return err
	}
	c.saved = entriesOf(values)
	wins := !c.opts.Paired
	if c.opts.Paired {
		if wins, err = c.isEdited(ctx, text, values); err != nil {
			return err
		}
	}
	if c.opts.Paired && wins {
		defer func() { c.saved = nil }() // so that it gets a new checksum
	}
	stored := c.all()
	switch {
	case c.Revision() == 0: // a new store cannot know how old the file is, so its channels lose to any of the peer
		return c.opts.Records.Merge(ctx, false, unversioned(values)...)
	case equal(c.saved, stored):
		return nil
	case wins:
		edits := texts{}
		for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(c.saved)), maps.Keys(stored)) {
			if !bytes.Equal(c.saved[name], stored[name]) {
				edits[name] = c.saved[name]
			}
		}
		return c.write(c.lookUp(slices.Collect(maps.Keys(edits))), valuesOf(edits), false)
	}
	aside := c.opts.File + ignoredSuffix
	c.opts.Log.Warn("encoder.channels_file is a copy from another time or store, so its channels are ignored and it is set aside", "file", aside)
	if err := disk.Replace(disk.Private(), aside, text); err != nil {
		c.opts.Log.Warn("the ignored copy of encoder.channels_file cannot be kept", "file", aside, "error", err)
	}
	return nil
}

// isEdited reports whether a file, whose entries are c.saved, differs from what weir wrote into it.
func (c *Channels) isEdited(ctx context.Context, text []byte, values texts) (bool, error) {
	if !bytes.Contains(text, []byte(`"`+checksumPrefix)) {
		return c.isEarlierFileEdited(ctx, text)
	}
	read, err := rendering{}.with(c.saved)
	_, matches := values[read.checksum()]
	return !matches, err
}
