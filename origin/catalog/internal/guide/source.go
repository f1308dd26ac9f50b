package guide

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"weir/internal/base/problem"
)

// When a source that has failed is tried again.
const (
	retryFile  = 5 * time.Minute // although it looks the same: the disk may have failed
	firstRetry = 5 * time.Second // of a URL; it doubles
	lastRetry  = 30 * time.Minute
)

// A source is one file or URL.
type source struct {
	name, shown string
	head        head     // of good
	good        *reading // the last one; nil: there is none
	saved       int      // in which copy that is, from 1; 0: in none
	checked     time.Time
	failure     string // of the last attempt
	said        string // the problem that is logged

	compared    comparison // the last one
	lacksWanted bool       // its result

	info  fs.FileInfo // of the file that was tried
	tried string      // the settings with which it was tried
	retry time.Time   // after a failure; zero: there was none

	body     *Spool        // of the URL, as good was read from it; nil after a restart
	pause    time.Duration // before retry
	download chan download // nil: none runs
	cancel   func()
}

func (s *source) problem() string {
	switch {
	case s.failure != "" || s.good == nil:
	case s.good.skipped > 0:
		return fmt.Sprintf("catalog.guide %s: programmes are left out (%d), the first on %v", s.shown, s.good.skipped, s.good.why)
	case s.good.overruled != "":
		return fmt.Sprintf("catalog.guide %s: it has lines in UTF-8 although it declares another encoding, and weir reads them as UTF-8: "+
			"check the titles, and confirm that with %s in catalog.guide_encodings", s.shown, s.good.overruled)
	}
	return s.failure
}

// problemCode returns the code of the problem that is logged, or "".
func (s *source) problemCode() problem.Code {
	switch {
	case s.said == "":
		return ""
	case s.failure == "" && s.good != nil && s.good.skipped == 0:
		return problem.EPGEncodingGuessed
	case s.failure == "":
		return problem.EPGProgrammesSkipped
	}
	return problem.EPGSourceFailing
}

// settings returns what decides about the reading of a source, besides the channels.
func (w *Wants) settings(source string) string {
	return fmt.Sprint(w.Zone, w.Languages, w.Limit) + w.Roles[source].Encoding
}

// isOutdated reports whether the same text would give another EPG now.
func (s *source) isOutdated(w *Wants) bool {
	if s.good == nil || s.good.stations == nil || s.head.Settings != w.settings(s.name) {
		return true
	}
	switch now := (comparison{s.good, w.Revision}); {
	case now == s.compared && w.Revision != 0:
	case s.compared == comparison{s.good, w.Revision - 1} && !s.lacksWanted:
		s.compared, s.lacksWanted = now, s.lacksAny(slices.Values(w.Added), w)
	default:
		s.compared, s.lacksWanted = now, s.lacksAny(maps.Keys(w.Channels), w)
	}
	return s.lacksWanted
}

// A comparison is one of a reading with a [Wants.Revision].
type comparison struct {
	reading  *reading
	revision uint64
}

// lacksAny reports whether the last good reading may have left out one of these channels that is still wanted.
func (s *source) lacksAny(keys iter.Seq[string], w *Wants) bool {
	for key := range keys {
		_, isWanted := w.Channels[key]
		if ids := s.good.ids; isWanted && !s.head.Wanted[key] && (ids == nil || ids[key] || len(ids) == maxIDs) {
			return true
		}
	}
	return false
}

// refresh returns a new EPG if there is one, and an error if an attempt has just failed.
func (s *source) refresh(ctx context.Context, w *Wants, disk Disk, downloads *sync.WaitGroup) (*reading, error) {
	if IsURL(s.name) {
		return s.refreshURL(ctx, w, disk, downloads)
	}
	info, err := os.Stat(s.name)
	if err == nil && !info.Mode().IsRegular() {
		err = errors.New("it is not a regular file")
	}
	if err != nil {
		s.info, s.checked = nil, time.Now()
		return nil, err
	}
	if s.info != nil && same(info, s.info) && s.tried == w.settings(s.name) && (time.Now().Before(s.retry) || s.retry.IsZero() && !s.isOutdated(w)) {
		return nil, nil
	}
	var r *reading
	f, err := os.Open(s.name)
	if err == nil {
		defer f.Close()
		r, err = read(ctx, f, w.Roles[s.name].Encoding, w, disk)
	}
	if after, e := os.Stat(s.name); e == nil && !same(info, after) {
		return nil, nil // it is being written
	}
	s.info, s.tried, s.checked, s.retry = info, w.settings(s.name), time.Now(), time.Now().Add(retryFile)
	return s.take(r, err, w)
}

func same(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

func (s *source) refreshURL(ctx context.Context, w *Wants, disk Disk, downloads *sync.WaitGroup) (r *reading, err error) {
	readBody := func(body *Spool) (*reading, error) {
		r, err := read(ctx, io.NewSectionReader(body, 0, body.Len()), w.Roles[s.name].Encoding, w, disk)
		return s.take(r, err, w)
	}
	outdated := s.isOutdated(w)
	select {
	case d := <-s.download:
		s.cancel()
		s.download, s.checked, s.tried, err = nil, time.Now(), w.settings(s.name), d.err
		if err == nil && d.body != nil && (outdated || d.Sum != s.head.Validators.Sum) {
			r, err = readBody(d.body)
		}
		if err != nil {
			s.pause = min(max(2*s.pause, firstRetry), lastRetry, w.Every)
			s.retry = time.Now().Add(s.pause)
			return nil, err
		}
		s.head.Validators, s.failure, s.pause, s.retry = d.validators, "", 0, time.Time{}
		if d.body != nil {
			s.body = d.body
		}
		return r, nil
	default:
	}
	due := time.Since(s.checked) >= w.Every || outdated
	if !s.retry.IsZero() {
		due = !time.Now().Before(s.retry) || s.tried != w.settings(s.name) // the operator may have mended it
	}
	switch {
	case outdated && s.body != nil: // a new channel costs the provider nothing
		failure, retry := s.failure, s.retry
		if r, err = readBody(s.body); err != nil {
			s.body = nil
		}
		s.failure, s.retry = failure, retry
	case due && s.download == nil:
		have, done, url, hosts, limit := s.head.Validators, make(chan download, 1), s.name, w.Hosts, w.Limit
		if outdated {
			have = validators{}
		}
		ctx, s.cancel = context.WithCancel(ctx)
		s.download = done
		downloads.Go(func() { done <- fetch(ctx, url, hosts, have, limit, disk) })
	}
	return r, err
}

// take makes the result of a reading the last good EPG, unless it is an error.
func (s *source) take(r *reading, err error, w *Wants) (*reading, error) {
	if err == nil && s.good != nil {
		err = r.checkLetters(s.good)
	}
	if err == nil && s.good != nil {
		err = r.keepPast(s.good, w.Channels, time.Now())
	}
	if err == nil {
		err = w.admit(r, s.good)
	}
	if err != nil {
		return nil, err
	}
	s.good, s.saved, s.failure, s.retry = r, 0, "", time.Time{}
	s.head.Read, s.head.Settings, s.head.Wanted = time.Now(), w.settings(s.name), map[string]bool{}
	for key := range w.Channels {
		s.head.Wanted[key] = true
	}
	return r, nil
}

// checkLetters refuses a reading whose encoding is another guess than that of old, if a title would get other letters.
func (r *reading) checkLetters(old *reading) error {
	if r.guess.Line == 0 || r.guess.Encoding == old.guess.Encoding {
		return nil
	}
	check := func(was, now string) error {
		if former := r.guess.Respells(was, now); former != "" {
			return fmt.Errorf("%s, so %.80q, as read in %s, would become %.80q: give it the right one in catalog.guide_encodings", r.guess, was, former, now)
		}
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(r.Channels)) {
		c, was := r.Channels[key], old.Channels[key]
		if was == nil {
			continue
		}
		before, after := was.programmes(was.settled), c.programmes(c.settled)
		if err := cmp.Or(check(was.Title, c.Title), Load(before), Load(after)); err != nil {
			return err
		}
		for _, p := range after {
			if i, found := slices.BinarySearchFunc(before, p, byStart); found {
				if err := check(before[i].Title, p.Title); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// keepPast adds the programmes of old that began before now and before a channel's first in r. Most files begin
// today, and viewers find catch-up by the programmes of the days before.
//
// A clock that is wrong must not erase them, so what is kept counts back from the file's beginning if that is earlier.
func (r *reading) keepPast(old *reading, keep map[string]time.Duration, now time.Time) (err error) {
	since := now
	if begins := r.begins(); begins.Before(now) && !begins.IsZero() {
		since = begins
	} else if now.Before(old.begins()) { // the clock is behind, or there is no past yet
		now = begins
	}
	titles := map[string]bool{} // a station with one of these has only changed its ID
	for _, s := range r.stations {
		titles[s.Title()] = true
	}
	var text []byte
	var texts Texts
	for key, was := range old.Channels {
		c, from, until := r.Channels[key], since.Add(-keep[key]), now
		if c != nil && len(c.settled) > 0 && c.settled[0].begins().Before(now) {
			until = c.settled[0].begins()
		}
		past := was.WithOthers(was.Between(from, until), from, until)
		if c == nil { // a grabber leaves out a channel that it could not fetch
			if keep[key] == 0 || len(past) == 0 {
				continue
			}
			c = r.channel(key)
			c.Title, c.Logo, c.Names, c.Links = was.Title, was.Logo, was.Names, was.Links
		}
		if s := old.stations[key]; s != nil && len(past) > 0 && r.stations[key] == nil && !titles[s.Title()] {
			r.stations[key] = s // so that it is still found by its name
		}
		room := max(maxOfChannel-len(c.settled)-len(c.others), 0)
		past = past[max(len(past)-room, 0):]
		for i, p := range past {
			if text, err = texts.Append(text[:0], past[i:]); err == nil {
				err = c.add(p.Start, p.End, text)
			}
			if err != nil {
				return err
			}
		}
	}
	return r.settle()
}

// begins returns when the middle one of the channels' first programmes starts, or zero. A single channel may be stale.
func (r *reading) begins() time.Time {
	var starts []uint32
	for _, c := range r.Channels {
		if len(c.settled) > 0 {
			starts = append(starts, c.settled[0].start)
		}
	}
	slices.Sort(starts)
	if len(starts) == 0 {
		return time.Time{}
	}
	return time.Unix(int64(starts[len(starts)/2]), 0)
}
