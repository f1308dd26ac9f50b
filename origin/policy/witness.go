package policy

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/api"
	"weir/internal/blob"
	"weir/internal/disk"
	"weir/internal/faultlog"
	"weir/internal/loop"
	"weir/internal/media"
	"weir/internal/records"
)

// Media outlive their records: they come back from the disk or the bucket when the store was damaged, deleted or replaced
// by an older one. A missing record would then say that a title is clear. So a second copy of the settings lies beside the
// media. What it has and the store lacks holds at once, and is written to the store when the other origins have been heard.

// WitnessName is the name of the second copy, in store.dir and in the bucket.
const WitnessName = "encryption.json"

const (
	maxWitness = 64 << 20 // bytes
	// firstRead is how long live channels wait for the bucket's copy, on an origin that has none of its own.
	firstRead = 2 * time.Second
	// bucketTimeout bounds the later requests.
	bucketTimeout = time.Minute
)

// Witness says where a [Policy] keeps the second copy of its settings. The zero Witness keeps none.
type Witness struct {
	File   string     // "": the origin has no disk
	Bucket blob.Store // nil: it has none
	// Settled reports whether the origin has the records of the others and of its bucket, and may change them.
	Settled func() bool
	// Suspect says that the origin has encrypted before, and that its store knows nothing of it. Without a second copy,
	// all titles that have no setting are then withheld.
	Suspect bool
	Log     *slog.Logger
}

// A testimony is the content of the second copy.
type testimony struct {
	Settings map[string]witnessed `json:"settings,omitempty"` // by the keys of their records
	// Implied are the titles that are encrypted for their series or their parts, which other records name.
	Implied Rules `json:"implied,omitempty"`
	Unknown bool  `json:"unknown,omitempty"` // see [Witness.Suspect]
}

type witnessed struct {
	Scheme  media.Scheme `json:"scheme"`
	Version int64        `json:"version"`
}

// witness is the state of the second copy.
type witness struct {
	Witness
	unread     atomic.Bool // only the bucket can have it, and has not responded yet
	bucketDown atomic.Bool // the first request for it has failed
	faults     faultlog.Log
	fault      atomic.Pointer[string] // why File cannot be written
	uploaded   []byte                 // only for Run

	mu      sync.Mutex // is held while File is written; guards the rest
	implied *Rules     // the result of Titles that was seen last; nil: none yet
	before  Rules      // stands in for that
	from    *settings  // what text was made of
	text    []byte
}

var errWithheld = api.Errorf(http.StatusServiceUnavailable, "storage", "the records that say which titles are encrypted are lost, "+
	"so titles without a setting are not served: restore a backup, or set the encrypted titles again and then run weir encryption set none --all")

// openWitness puts in force what the file has and the store has lost.
func (p *Policy) openWitness(ctx context.Context) error {
	w := &p.witness
	w.Witness = p.o.Witness
	var t testimony
	text, err := os.ReadFile(w.File)
	if err == nil {
		err = json.Unmarshal(text, &t)
	}
	switch {
	case err == nil:
		return p.recall(ctx, t)
	case !errors.Is(err, fs.ErrNotExist):
		w.Log.Warn("the second copy of the encryption settings cannot be read, and is made anew", "file", w.File, "error", err)
	}
	if w.Bucket != nil {
		w.unread.Store(true)
		return nil
	}
	return p.recall(ctx, testimony{Unknown: w.Suspect})
}

// readBucket is openWitness for an origin that has no file.
func (p *Policy) readBucket(ctx context.Context) error {
	w := &p.witness
	timeout := firstRead
	if w.bucketDown.Load() {
		timeout = bucketTimeout
	}
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var t testimony
	text, err := blob.ReadAll(bounded, w.Bucket, WitnessName, maxWitness)
	switch {
	case errors.Is(err, blob.ErrNotFound):
		t.Unknown = w.Suspect
	case err != nil:
		w.bucketDown.Store(true)
		return err
	case json.Unmarshal(text, &t) != nil:
		t = testimony{Unknown: len(p.current.Load().stored) == 0} // only an origin that encrypts writes it
	}
	w.uploaded = text
	if err := p.recall(ctx, t); err != nil {
		return err
	}
	w.unread.Store(false)
	return nil
}

// recall puts in force those settings of a testimony that the store lacks.
func (p *Policy) recall(ctx context.Context, t testimony) error {
	lost := map[string]stored{}
	for key, was := range t.Settings {
		r, err := p.o.Records.Get(ctx, kind, key)
		if err != nil {
			return err
		}
		if r.Version < was.Version && (r.Value == nil || parse(r).Scheme != was.Scheme) {
			lost[key] = stored{Scheme: was.Scheme, version: r.Version, lost: was.Version}
		}
	}
	if n := len(lost); n > 0 {
		p.witness.Log.Warn("the records lack settings of encryption, which are taken from their second copy", "value", n)
		for title, scheme := range t.Implied {
			r, err := p.o.Records.Get(ctx, kind, title)
			if err != nil {
				return err
			}
			if _, isLost := lost[title]; !isLost && r.Value == nil {
				lost[title] = stored{Scheme: scheme, version: r.Version, lost: r.Version + 1, implied: true}
			}
		}
	}
	p.witness.mu.Lock()
	p.witness.before = t.Implied
	p.witness.mu.Unlock()
	p.change(func(s *settings) {
		s.unknown = t.Unknown
		s.stored = maps.Clone(s.stored)
		for key, x := range lost {
			if s.stored[key].version < x.lost { // else it has come meanwhile
				s.stored[key] = x
			}
		}
	})
	return nil
}

// awaitsBucket reports whether the bucket may have a setting for a title that the origin lacks. While the bucket is away,
// so are the videos in it, whereas live channels must go on.
func (w *witness) awaitsBucket(title string) bool {
	return w.unread.Load() && (strings.HasPrefix(title, Video) || !w.bucketDown.Load())
}

// Run keeps the second copy up to date, and gives the store back what it has lost, until ctx is done.
func (p *Policy) Run(ctx context.Context) error {
	w := &p.witness
	step := func() {
		if err := p.attend(ctx); err != nil && ctx.Err() == nil {
			w.faults.Any("attend").Warn(w.Log, "the encryption settings and their second copy cannot be brought together, retrying", "error", err)
		}
	}
	step()
	for range loop.Every(ctx, time.Second) {
		step()
	}
	p.testify(context.WithoutCancel(ctx), nil)
	return nil
}

func (p *Policy) attend(ctx context.Context) error {
	w := &p.witness
	if w.unread.Load() {
		if err := p.readBucket(ctx); err != nil {
			return fmt.Errorf("read %s in the bucket: %w", WitnessName, err)
		}
	}
	if !w.Settled() {
		p.testify(ctx, nil)
		return nil
	}
	restoring := p.restore(ctx)
	titles, err := p.Titles(ctx)
	if err != nil {
		return err
	}
	return errors.Join(restoring, w.upload(ctx, p.testify(ctx, titles)))
}

// restore writes the lost settings to the store. An implied title gets a setting of its own if nothing implies it any more.
func (p *Policy) restore(ctx context.Context) error {
	s, err := p.now(ctx)
	if err != nil || !s.hasLost {
		return err
	}
	explicit := &settings{files: s.files, series: s.series, protects: s.protects, stored: maps.Clone(s.stored)}
	maps.DeleteFunc(explicit.stored, func(_ string, x stored) bool { return x.implied })
	j := p.judge(explicit)
	var keys []string
	var changes []records.Change
	for key, x := range s.stored {
		if x.lost == 0 {
			continue
		}
		keys = append(keys, key)
		if !x.implied || j.verdict(key, 0).Scheme == media.Clear {
			value, _ := json.Marshal(x) // it is a text
			changes = append(changes, records.Change{Kind: kind, Key: key, Value: value, Replaces: x.version})
		}
	}
	if err := p.o.Records.Write(ctx, changes...); err != nil {
		return err
	}
	return p.trust(ctx, keys)
}

// trust has the store's records of some keys count again, whatever their versions.
func (p *Policy) trust(ctx context.Context, keys []string) error {
	page := make([]records.Record, len(keys))
	for i, key := range keys {
		r, err := p.o.Records.Get(ctx, kind, key)
		if err != nil {
			return err
		}
		page[i] = r
	}
	p.change(func(s *settings) {
		s.stored = maps.Clone(s.stored)
		for _, r := range page {
			if s.stored[r.Key].lost != 0 {
				s.take(r)
			}
		}
	})
	return nil
}

// testify brings the file up to date, and returns its content. titles is a result of [Policy.Titles], or nil for the last.
func (p *Policy) testify(ctx context.Context, titles *Rules) []byte {
	w := &p.witness
	w.mu.Lock()
	defer w.mu.Unlock()
	s, _ := p.now(ctx) // /-/ready reports an error, and these are the last that could be read
	if titles == nil {
		titles = w.implied
	}
	if w.unread.Load() { // with a file, the next start would not look in the bucket
		return nil
	}
	if s == w.from && titles == w.implied && w.fault.Load() == nil {
		return w.text
	}
	implied := w.before
	if titles != nil {
		implied = *titles
	}
	text, _ := json.Marshal(s.testimony(implied)) // they are texts and numbers
	unchanged := bytes.Equal(text, w.text) && w.fault.Load() == nil
	w.from, w.implied, w.text = s, titles, text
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

func (s *settings) testimony(titles Rules) testimony {
	t := testimony{Settings: map[string]witnessed{}, Implied: Rules{}, Unknown: s.unknown}
	for key, x := range s.stored {
		if x.implied {
			t.Implied[key] = x.Scheme
		} else {
			t.Settings[key] = witnessed{x.Scheme, max(x.version, x.lost)}
		}
	}
	for title, scheme := range titles {
		_, isSet := s.stored[title]
		_, inFile := s.files[title]
		if scheme != media.Clear && !isSet && !inFile && title != areaOf(title) {
			t.Implied[title] = scheme
		}
	}
	return t
}

// upload gives the bucket a text, unless neither has anything to say.
func (w *witness) upload(ctx context.Context, text []byte) error {
	if w.Bucket == nil || bytes.Equal(text, w.uploaded) || w.uploaded == nil && string(text) == "{}" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	if err := w.Bucket.Put(ctx, WitnessName, bytes.NewReader(text), int64(len(text))); err != nil {
		return fmt.Errorf("write %s in the bucket: %w", WitnessName, err)
	}
	w.uploaded = text
	return nil
}

// Warnings returns what operators have to settle.
func (p *Policy) Warnings() (all []string) {
	if p.current.Load().unknown {
		all = append(all, errWithheld.Error())
	}
	if fault := p.witness.fault.Load(); fault != nil {
		all = append(all, *fault)
	}
	return all
}
