package policy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/cowmap"
	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/media"
	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
)

// Media outlive their records: they come back from the disk or the bucket when the store was damaged, deleted or replaced
// by an older one. A missing record would then say that a title is clear. So copies of the settings lie beside the media.
//
// Any of them may be the older one, so each start merges all: the later version of a setting wins. A copy that is ahead of
// the store shows that records of other kinds may be lost too, so every title that it has as encrypted stays so. All this
// holds at once, and is written to the store when the other origins have been heard.

// WitnessName is the name of the copy in store.dir.
const WitnessName = "encryption.json"

const (
	// briefly is how long the bucket may hold up viewers after a start, and a stop.
	briefly = 2 * time.Second
	// bucketTimeout bounds the other requests.
	bucketTimeout = time.Minute
)

// Witness says where a [Policy] keeps copies of its settings. The zero Witness keeps none.
type Witness struct {
	File   string     // "": the origin has no disk
	Bucket blob.Store // nil: it has none
	Store  string     // names the copy in the Bucket; "": the origin shares its records with others, or has no disk
	// Settled reports whether the origin has the records of the others and of its bucket, and may change them.
	Settled func() bool
	// Had reports whether the origin had a video before it read its bucket. It is needed with a Bucket.
	Had func(video string) bool
	// Suspect says that the origin has encrypted before, and that its store knows nothing of it. Without a copy, all
	// titles that have no setting are then withheld.
	Suspect bool
	// KeysVersion is that of the store's record of content keys; 0: it has none. A store that had one before a loss is
	// the one that was lost, or a backup of it.
	KeysVersion int64
	Log         *slog.Logger
}

// witness is the state of the copies.
type witness struct {
	Witness
	hadFile    bool        // at the start
	unread     atomic.Bool // the bucket has not responded since the start
	bucketDown atomic.Bool // the first request for its copy has failed
	faults     faultlog.Log
	fault      atomic.Pointer[string] // why File cannot be written

	// Only Run uses these.
	uploaded []byte
	restored bool   // the store has got lost settings back, and no mark since
	listed   *Rules // the result of Titles that titles is made of

	mu        sync.Mutex // is held while File is written; guards the rest
	titles    Rules      // as in a testimony, when the origin last knew all
	from      *settings  // what text was made of; nil: it is out of date
	text      []byte
	rendering rendering
}

var errWithheld = api.Errorf(http.StatusServiceUnavailable, "storage", "the records that say which titles are encrypted are lost, "+
	"so titles without a setting are not served: restore a backup, or set the encrypted titles again and then run weir encryption set none --all")

// openWitness puts in force what the file has and the store lacks.
func (p *Policy) openWitness() {
	w := &p.witness
	w.Witness = p.o.Witness
	w.unread.Store(w.Bucket != nil)
	var t testimony
	file := disk.StateFile[testimony]{Name: w.File}
	found, err := file.Load(&t)
	if err != nil {
		w.Log.Warn("the second copy of the encryption settings cannot be read, and is made anew", "file", w.File, "error", err)
	}
	w.hadFile = found && err == nil
	if !w.hadFile {
		t = w.absence(w.Suspect && w.Bucket == nil)
	}
	w.titles = t.Titles
	p.change(func(s *settings) { s.kept = w.beyond(s.recorded, t) })
}

// absence returns what stands in for a copy that is missing.
func (w *witness) absence(suspect bool) (t testimony) {
	if suspect && !w.hadFile {
		t.Doubt.Since = max(time.Now().UnixMilli(), 1)
	}
	return t
}

// beyond returns what a copy adds to the records of the store.
func (w *witness) beyond(recorded cowmap.Map[revision], t testimony) testimony {
	t.Settings = t.Settings.ahead(recorded.Get)
	if len(t.Settings) == 0 {
		t.Titles = nil
	}
	if 0 < w.KeysVersion && w.KeysVersion < t.Doubt.Since {
		t.Doubt.Ended = t.Doubt.Since
	}
	return t
}

// readBucket puts in force what the bucket's copy has and the store lacks. It returns the copy; nil: there is none.
func (p *Policy) readBucket(ctx context.Context) ([]byte, error) {
	w := &p.witness
	timeout := bucketTimeout
	if w.unread.Load() && !w.bucketDown.Load() {
		timeout = briefly
	}
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	found, err := w.fetch(bounded)
	if err != nil {
		w.bucketDown.Store(true)
		return nil, err
	}
	s, err := p.now(ctx) // the copy is ahead only of records that are still lacking after it was read
	if err != nil {
		return nil, err
	}
	var absent testimony
	switch {
	case found.damaged:
		absent = w.absence(s.recorded == cowmap.Map[revision]{})
	case found.areMissing():
		absent = w.absence(w.Suspect)
	}
	p.change(func(s *settings) {
		s.offered = w.beyond(s.recorded, found.testimony)
		if w.unread.Load() {
			s.kept = s.kept.merge(absent)
		}
	})
	w.unread.Store(false)
	return found.own, nil
}

// awaitsBucket reports whether the bucket's first response may still come in time for a viewer.
func (w *witness) awaitsBucket() bool { return w.unread.Load() && !w.bucketDown.Load() }

// vouchesFor reports whether a title is clear if the origin's own disk says so, while its bucket is away. Live channels
// must go on.
func (w *witness) vouchesFor(title string) bool {
	name, isVideo := strings.CutPrefix(title, Video)
	return !isVideo || w.Had(name) && (w.hadFile || !w.Suspect)
}

// isNew reports whether store.dir had no copy at the start. It may have replaced one that was lost.
func (w *witness) isNew() bool { return w.File != "" && !w.hadFile }

// Run keeps the copies up to date, and gives the store back what it has lost, until ctx is done.
func (p *Policy) Run(ctx context.Context) error {
	w := &p.witness
	step := func(ctx context.Context) {
		if err := p.attend(ctx); err != nil && !errors.Is(ctx.Err(), context.Canceled) {
			w.faults.Any("attend").Warn(w.Log, "the encryption settings and their second copy cannot be brought together", "error", err)
		}
	}
	step(ctx)
	for range loop.Every(ctx, time.Second) {
		step(ctx)
	}
	if !w.unread.Load() { // the copies get the last second too
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), briefly)
		defer cancel()
		p.current.Load().titles.Store(nil)
		step(last)
	}
	return nil
}

// attend brings the store and the copies together as far as the origin may.
func (p *Policy) attend(ctx context.Context) error {
	w := &p.witness
	defer p.testify(ctx)
	if w.unread.Load() {
		if _, err := p.readBucket(ctx); err != nil {
			return err
		}
	}
	if !w.Settled() || !p.HasHeard() {
		return nil
	}
	if err := p.restore(ctx); err != nil {
		return fmt.Errorf("restore the lost settings: %w", err)
	}
	if err := p.noteTitles(ctx); err != nil {
		return fmt.Errorf("record which titles are encrypted: %w", err)
	}
	return p.upload(ctx)
}

// restore writes to the store what only the copies have.
func (p *Policy) restore(ctx context.Context) error {
	s, err := p.now(ctx)
	if err != nil {
		return err
	}
	if s.hasOffer() {
		p.change(func(s *settings) { s.kept, s.offered = s.kept.merge(s.offered), testimony{} })
		s = p.current.Load()
	}
	if lost := s.kept.Settings; len(lost) > 0 { // else the other origins have had all
		p.witness.Log.Warn("the records lack settings of encryption, which are taken from their second copy", "value", len(lost))
		// This comes first, since nothing shows the loss once the store has the settings.
		if err := p.o.Records.Write(ctx, p.orphans(s)...); err != nil {
			return err
		}
		var all []records.Record
		for key, r := range lost {
			all = append(all, r.record(key))
		}
		if err := p.o.Records.Merge(ctx, false, all...); err != nil {
			return err
		}
		p.witness.restored = true
	}
	if s, err = p.now(ctx); err == nil && len(s.floor) > 0 && len(s.kept.Settings) == 0 {
		p.change(func(s *settings) { s.kept.Titles = nil })
	}
	return err
}

// orphans returns settings of their own for the titles that only the copies' lists of titles encrypt.
func (p *Policy) orphans(s *settings) (changes []records.Change) {
	j := p.judge(&settings{files: s.files, series: s.series, protects: s.protects, stored: s.stored}) // without the floor
	for title := range strongest(s.floor, j.all()) {
		scheme := s.floor.Of(title)
		if scheme == media.Clear || title == areaOf(title) || s.names(title) {
			continue
		}
		v := j.verdict(title, 0)
		exists := true
		if v.Source == api.BySeries { // also one that the library lacks has this, and may come back without a series
			_, exists = j.lib().SeriesOf(strings.TrimPrefix(title, Video))
		}
		if v.Scheme == media.Clear || !exists {
			value := revision{Scheme: scheme}.record(title).Value
			changes = append(changes, records.Change{Kind: kind, Key: title, Value: value, Replaces: s.recorded.Get(title).Version})
		}
	}
	return changes
}

// names reports whether a title has a setting of its own.
func (s *settings) names(title string) bool {
	_, isSet := s.stored.Lookup(title)
	_, remembered := s.stored.Lookup(formerPrefix + title)
	_, inFile := s.files[title]
	return isSet || remembered || inFile
}

// noteTitles takes the present titles for the copies. A title may become encrypted or clear by its series or its parts while
// no setting changes. It then writes the record markKey, and after a restore too: any store from before is seen to be older.
func (p *Policy) noteTitles(ctx context.Context) error {
	w := &p.witness
	listed, err := p.Titles(ctx)
	if err != nil || listed == w.listed {
		return err
	}
	s, titles := p.current.Load(), maps.Clone(*listed)
	maps.DeleteFunc(titles, func(title string, _ media.Scheme) bool { return title != areaOf(title) && s.names(title) })
	if w.restored || encryptOthers(w.titles, titles) { // only Run changes w.titles
		mark := records.Change{Kind: kind, Key: markKey, Value: revision{}.record(markKey).Value, Replaces: s.recorded.Get(markKey).Version}
		if err := p.o.Records.Write(ctx, mark); errors.Is(err, records.ErrChanged) { // by another origin; the next turn writes it
			return nil
		} else if err != nil {
			return err
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.listed, w.titles, w.from, w.restored = listed, titles, nil, false
	return nil
}

// testify brings the file up to date, and returns its content.
func (p *Policy) testify(ctx context.Context) []byte {
	w := &p.witness
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.unread.Load() && !w.hadFile { // the next start would take the file for one that has seen the past
		return nil
	}
	s, _ := p.now(ctx) // /-/ready reports an error, and these are the last that could be read
	if s == w.from && w.fault.Load() == nil {
		return w.text
	}
	text := w.rendering.of(s, w.titles)
	unchanged := bytes.Equal(text, w.text) && w.fault.Load() == nil
	w.from, w.text = s, text
	if w.File == "" || unchanged {
		return text
	}
	w.fault.Store(nil)
	// An origin that encrypts nothing has nothing to lose, and needs no warning of this on a full disk.
	if err := disk.Replace(disk.Private(), w.File, text); err != nil && s.protects {
		w.fault.Store(new("the second copy of the encryption settings cannot be written: " + err.Error()))
	}
	return text
}

// upload brings the bucket's copy up to date. It reads that first, since the other origins of a pair or a fleet write it too.
func (p *Policy) upload(ctx context.Context) error {
	w := &p.witness
	text := p.testify(ctx)
	if w.Bucket == nil || bytes.Equal(text, w.uploaded) {
		return nil
	}
	there, err := p.readBucket(ctx)
	if err != nil {
		return err
	}
	if p.current.Load().hasOffer() { // the next turn takes that in
		return nil
	}
	if !bytes.Equal(text, there) {
		ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
		defer cancel()
		if err := w.Bucket.Put(ctx, w.object(), bytes.NewReader(text), int64(len(text))); err != nil {
			return fmt.Errorf("write %s in the bucket: %w", w.object(), err)
		}
	}
	w.uploaded = text
	return nil
}

// hasOffer reports whether the bucket's copy has anything that the origin has not taken in.
func (s *settings) hasOffer() bool {
	return len(s.offered.Settings) > 0 || len(s.offered.Titles) > 0 || s.kept.Doubt != s.kept.Doubt.merge(s.offered.Doubt)
}

// Warnings returns what operators have to settle.
func (p *Policy) Warnings() (all problem.List) {
	if p.current.Load().unknown {
		all = append(all, problem.New(problem.EncryptionSettingsUnknown, "", errWithheld.Error()))
	}
	if fault := p.witness.fault.Load(); fault != nil {
		all = append(all, problem.New(problem.EncryptionSettingsUnsaved, "", *fault))
	}
	return all
}
