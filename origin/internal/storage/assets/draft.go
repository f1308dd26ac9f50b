package assets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"syscall"
	"time"

	"weir/internal/storage/records"
	"weir/internal/storage/seglog"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
	"weir/playlist"
)

// A Cut is the part of a channel that becomes a programme.
type Cut struct {
	Channel, Epoch string
	Multivariant   playlist.Multivariant // of the channel
	Renditions     []Rendition
}

// A Rendition is one of a [Cut].
type Rendition struct {
	Name        string
	Target      int  // target duration, in seconds
	Independent bool // every segment can be decoded without those before it
	Segments    []dvr.Stored
}

// A Draft is a programme that is being made: it has its name for itself. It ends with Make or Cancel.
type Draft struct {
	l        *Library
	name     string
	replaces int64 // the version of the name's record
	former   *Info // the programme that it replaces; nil: none
}

// Begin takes a name for a programme. [ErrExists] (409) where there is one.
func (l *Library) Begin(name string) (*Draft, error) { return l.begin(name, false) }

// BeginAgain is Begin for a longer cut that replaces the programme of that name.
func (l *Library) BeginAgain(name string) (*Draft, error) { return l.begin(name, true) }

func (l *Library) begin(name string, again bool) (*Draft, error) {
	r, err := l.opts.Records.Get(l.ctx, Kind, name)
	if err = cmp.Or(err, l.opts.Records.Write(l.ctx)); err != nil { // a store that refuses changes says so before the work
		return nil, fmt.Errorf("asset %s: %w", name, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	d := &Draft{l: l, name: name, replaces: r.Version}
	// On a lone origin nothing will bring the files that a record lacks.
	taken := l.all[name] != nil || r.Value != nil && !l.isAlone() || slices.ContainsFunc(l.dirs[name], func(d *directory) bool { return !d.retired.IsZero() })
	if p := l.all[name]; again && p != nil {
		d.former, taken = &p.is.Info, false
	}
	if taken || l.making[name] {
		return nil, response.Errorf(http.StatusConflict, "asset_exists", "asset %s: %w", name, ErrExists)
	}
	if n := len(l.dirs); n >= maxProgrammes {
		return nil, response.Errorf(http.StatusServiceUnavailable, "too_many_assets", "asset %s: there are %d assets already: remove some", name, n)
	}
	l.making[name] = true
	return d, nil
}

// Cancel gives the name back.
func (d *Draft) Cancel() { d.l.release(d.name) }

// commit gives the name to a programme that is whole on disk. After an error the caller removes its files.
func (d *Draft) commit(p *programme) error {
	l := d.l
	defer l.takeTurn()()
	added := l.add(p, false) // first, since the other origin may request it as soon as there is a record
	if err := l.opts.Records.Write(l.ctx, records.Change{Kind: Kind, Key: d.name, Value: p.is.record().Value, Replaces: d.replaces}); err != nil {
		l.forget(added)
		return err
	}
	l.sync()
	return nil
}

// Make makes the programme of media that from has recorded. Where ctx ends before the disk has done it, the
// programme may yet appear. [ErrNothingKept] (409) where there are no media.
func (d *Draft) Make(ctx context.Context, c Cut, from *recording.Recorder) (Info, error) {
	is, files, err := d.describe(&c)
	if err != nil {
		d.Cancel()
		return Info{}, err
	}
	linked := make(chan error, 1)
	go func() { // detached: whether or not anybody waits for it
		err := d.link(is, files, from)
		d.Cancel()
		linked <- err
	}()
	select {
	case err = <-linked:
	case <-ctx.Done():
		return Info{}, context.Cause(ctx)
	}
	switch info := &is.Info; {
	case err == nil:
		d.l.opts.Log.Info("asset made", "asset", d.name, "channel", c.Channel, "start", info.Start, "duration", info.Duration, "bytes", info.Bytes, "gaps", info.Gaps)
		return *info, nil
	case errors.Is(err, fs.ErrExist), errors.Is(err, records.ErrChanged): // what lies there could not be read, or the other origin was faster
		return Info{}, response.Errorf(http.StatusConflict, "asset_exists", "asset %s: %w", d.name, ErrExists)
	}
	return Info{}, fmt.Errorf("asset %s: %w", d.name, err)
}

// partialBy is how many target durations a variant may be shorter than its programme.
const partialBy = 3

// describe returns the description of the programme, but for its files, and which log files have its media.
func (d *Draft) describe(c *Cut) (*description, map[uint64]bool, error) {
	is := &description{ID: newID(), Epoch: c.Epoch, Multivariant: c.Multivariant}
	info, files := &is.Info, map[uint64]bool{}
	*info = Info{Asset: d.name, Channel: c.Channel, ID: is.ID, Made: time.Now().UTC().Truncate(time.Millisecond)}
	lengths := map[string]time.Duration{} // by the URI of the rendition
	for _, r := range c.Renditions {
		list := trimmed(r.Segments)
		if len(list) == 0 {
			continue
		}
		is.Target = max(is.Target, r.Target)
		first, last := &list[0], &list[len(list)-1]
		is.Renditions = append(is.Renditions, renditionDescription{r.Name, first.Number, last.Number, r.Independent})
		info.Renditions = append(info.Renditions, r.Name)
		if info.Start.IsZero() || first.Date.Before(info.Start) {
			info.Start = first.Date
		}
		if to := last.Date.Add(last.Duration); to.After(info.End) {
			info.End = to
		}
		var lasts time.Duration
		for i := range list {
			s := &list[i]
			lasts += s.Duration
			if s.Gap {
				info.Gaps++
				continue
			}
			info.Bytes += s.Body.Size
			files[s.Body.File] = true
		}
		info.Duration = max(info.Duration, lasts)
		lengths[r.Name+"/index.m3u8"] = lasts
	}
	if len(files) == 0 || d.former != nil && info.Start.After(d.former.Start) {
		return nil, nil, NothingKept(d.name, c.Channel)
	}
	// A variant without segments of that time is none of the programme's.
	m := &is.Multivariant
	m.Variants = slices.DeleteFunc(slices.Clone(m.Variants), func(v playlist.Variant) bool { return !is.has(v.URI) })
	// Nor is one that started or ended within it, if another has it all: a player would miss the rest.
	isPartial := func(v playlist.Variant) bool {
		return lengths[v.URI] < info.Duration-partialBy*time.Duration(is.Target)*time.Second
	}
	if whole := slices.DeleteFunc(slices.Clone(m.Variants), isPartial); len(whole) > 0 {
		m.Variants = whole
	}
	m.Renditions = slices.DeleteFunc(slices.Clone(m.Renditions), func(v playlist.Rendition) bool { return v.URI != "" && !is.has(v.URI) })
	return is, files, nil
}

// trimmed returns list without the gaps at both ends: a programme begins and ends with media.
func trimmed(list []dvr.Stored) []dvr.Stored {
	for len(list) > 0 && list[0].Gap {
		list = list[1:]
	}
	for len(list) > 0 && list[len(list)-1].Gap {
		list = list[:len(list)-1]
	}
	return list
}

// NothingKept returns the error where a channel has no media of the time that was asked for.
func NothingKept(name, channel string) error {
	return response.Errorf(http.StatusConflict, "nothing_kept", "asset %s: channel %s: %w (channels.*.dvr says how much is kept)", name, channel, ErrNothingKept)
}

// lacksLinks reports whether an error says that a file system makes no hard links, as exFAT and many network shares.
func lacksLinks(err error) bool {
	e, ok := errors.AsType[*os.LinkError](err)
	return ok && e.Op == "link" && (errors.Is(e, errors.ErrUnsupported) || errors.Is(e, syscall.EPERM) || errors.Is(e, syscall.EXDEV))
}

// link makes the programme's directory, and commits it.
func (d *Draft) link(is *description, files map[uint64]bool, from *recording.Recorder) error {
	first, last := uint64(0), uint64(0)
	for id := range files {
		if first == 0 || id < first {
			first = id
		}
		last = max(last, id)
	}
	dir := d.l.newDir(d.name)
	there, err := from.Link(dir, func(f seglog.FileInfo) bool {
		// Media may be in the file after their entry's. The entry of a gap may be in any file with dates
		// of the programme, if its number or those around it were recorded again.
		return f.ID >= first-1 && f.ID <= last || is.Info.Gaps > 0 && f.Entries > 0 && f.First.Before(is.Info.End) && !f.Last.Before(is.Info.Start)
	})
	if lacksLinks(err) {
		return response.Errorf(http.StatusConflict, "no_hard_links",
			"asset %s: a recording consists of hard links, which the store's file system refuses: move store.dir to one such as ext4 or XFS: %w", d.name, err)
	}
	if err != nil {
		return err
	}
	for _, f := range there {
		is.Files = append(is.Files, fileDescription{f.ID, f.Bytes})
		delete(files, f.ID)
	}
	if len(files) > 0 { // one went since
		err = NothingKept(d.name, is.Info.Channel)
	} else if err = d.l.writeDescription(dir, is); err == nil {
		err = d.commit(d.l.newProgramme(dir, *is))
	}
	if err != nil {
		return errors.Join(err, d.l.removeDir(dir))
	}
	return nil
}
