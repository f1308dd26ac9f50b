// Package policy decides which titles an origin encrypts, and by which scheme.
//
// It promises that what airs protected media is protected too, that origins which hear each other decide alike, that
// an origin which encrypts any title calls none clear before it knows the settings of the others, and that no title
// becomes clear because its record is lost.
//
// A title is a path such as /live/news or /vod/sintel. The first of these that names a scheme decides:
//
//  1. the title's entry in a config file, of any origin;
//  2. what the API has set for the title, or else what its last entry in a config file said;
//  3. the strongest of the titles that it is made of, and of its series or else the defaults. A title that is set to
//     none has neither a series nor defaults.
package policy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/cowmap"
	"weir/internal/media"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
)

// The subjects of settings. A name follows all but All. Without one, Channel and Video stand for their defaults.
const (
	All     = "all"
	Channel = "/live/"
	Video   = "/vod/"
	Series  = "series/" // its title follows
)

const (
	// patience is for how long after the first request an origin lets requests wait for the settings of the others.
	patience = 5 * time.Second
	// keep is for how long a result that takes many titles to work out serves although their parts or their series have
	// changed. A change of a setting ends it at once.
	keep = time.Second
)

// ParseScheme reads a value of the setting encryption.
func ParseScheme(text string) (media.Scheme, error) {
	switch s := media.Scheme(text); s {
	case api.NoEncryption:
		return media.Clear, nil
	case media.CBCS, media.CENC, media.Both, media.AES128:
		return s, nil
	}
	return media.Clear, api.Invalid("encryption", "%.40q is not allowed: allowed are none, cbcs, cenc, cbcs-cenc, aes-128", text)
}

// SchemeName undoes [ParseScheme].
func SchemeName(s media.Scheme) string {
	if s == media.Clear {
		return api.NoEncryption
	}
	return string(s)
}

// Name returns how messages name a subject.
func Name(subject string) string {
	switch subject {
	case Channel:
		return "all channels"
	case Video:
		return "all videos"
	case All:
		return "all channels and videos"
	}
	for prefix, kind := range map[string]string{Channel: "channel ", Video: "video ", Series: "series "} {
		if name, ok := strings.CutPrefix(subject, prefix); ok {
			return kind + name
		}
	}
	return subject
}

// Rules are what one config file says, by subject. They never change.
type Rules map[string]media.Scheme

// Of returns the scheme of a title, or else its default.
func (r Rules) Of(title string) media.Scheme {
	if scheme, ok := r[title]; ok {
		return scheme
	}
	return r[areaOf(title)]
}

// Options configures a [Policy].
type Options struct {
	Records records.Store
	Witness Witness
	// Known reports whether the origin has heard the other origins since its start, or has found them away.
	Known func() bool
	// Parts returns the titles whose media a title has. A long list is the same slice for as long as it holds.
	Parts func(title string) []string
	// Composed returns all titles that may have parts, and the removed videos whose media caches may still have.
	Composed func() []string
	// PartsRevision rises whenever Parts or Composed may have another result.
	PartsRevision func() uint64
	// Library returns the present state of the videos' series.
	Library func() Library
	// Episodes returns the names of the videos of a series, which is named by any title that it has had.
	Episodes func(title string) []string
	// LibraryRevision rises whenever Library or Episodes may have another. It is called only while a series has a setting.
	LibraryRevision func() uint64
	// Allow returns why a change that encrypts titles must not be made; nil: all may.
	Allow func(context.Context, Trial) error
}

// A Library knows which videos are episodes. Series are named by their titles.
type Library interface {
	// SeriesName returns the same name for all spellings of a title, and for those before a rename.
	SeriesName(title string) string
	// SeriesOf returns that name for an episode, and "" for another video.
	SeriesOf(video string) (name string, exists bool)
}

// A Policy is safe for concurrent use.
type Policy struct {
	o       Options
	feed    *records.Feed
	witness witness
	known   atomic.Bool
	asked   func() time.Time // returns when it was first called
	mu      sync.Mutex       // is held while current is replaced
	current atomic.Pointer[settings]
}

// settings are all that origins have been told. Only their memos change.
type settings struct {
	own      Rules
	others   []Rules
	recorded cowmap.Map[revision] // by the store
	kept     testimony            // what the copies add to that
	// offered is what the bucket's copy adds, until the origin has taken that in. The bucket may be another store's, so
	// it can only encrypt, and does not reach the file.
	offered testimony

	files    Rules              // the strongest of own and others
	stored   cowmap.Map[stored] // the records that are in force
	schemes  int                // how many of those encrypt
	floor    Rules              // for titles without a setting, if they would be clear
	series   []string           // the subjects that are stored
	protects bool               // anything
	unknown  bool               // which titles were encrypted before the records were lost; a setting for All ends that

	long   sync.Map // a *memo for each title of many parts
	titles atomic.Pointer[listed]
}

// A Verdict says how a title is encrypted, and why.
type Verdict struct {
	Scheme media.Scheme
	Source string // as in [api.Encryption]
	From   string // the subject or the part that has decided, if that is not the title
}

// New returns a Policy that has read its records, and has no config file yet.
func New(o Options) (*Policy, error) {
	p := &Policy{o: o, asked: sync.OnceValue(time.Now)}
	p.current.Store(&settings{})
	p.feed = records.NewFeed(o.Records, kind, p.follow)
	if err := p.feed.Sync(context.Background()); err != nil {
		return nil, fmt.Errorf("read which titles are encrypted: %w", err)
	}
	p.openWitness()
	return p, nil
}

// Configure puts the rules of this origin's config file in force.
func (p *Policy) Configure(own Rules) { p.change(func(s *settings) { s.own = own }) }

// Learn puts the rules of the other origins in force.
func (p *Policy) Learn(others ...Rules) {
	if !slices.EqualFunc(others, p.current.Load().others, maps.Equal) {
		p.change(func(s *settings) { s.others = others })
	}
}

func (p *Policy) change(edit func(*settings)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.current.Store(p.current.Load().with(edit))
}

// with returns the settings that follow from an edit.
func (s *settings) with(edit func(*settings)) *settings {
	was := s
	s = &settings{own: was.own, others: was.others, recorded: was.recorded, kept: was.kept, offered: was.offered, files: Rules{}}
	edit(s)
	s.combine(was)
	for _, rules := range append([]Rules{s.own}, s.others...) {
		for subject, scheme := range rules {
			s.files[subject] = stronger(Verdict{Scheme: s.files[subject]}, Verdict{Scheme: scheme}).Scheme
			s.protects = s.protects || scheme != media.Clear
		}
	}
	return s
}

// combine works out what the store and the copies say together. It looks only at the records that may differ from was.
func (s *settings) combine(was *settings) {
	s.kept.Settings, s.offered.Settings = s.kept.Settings.ahead(s.recorded.Get), s.offered.Settings.ahead(s.recorded.Get)
	keys := s.recorded.Differences(was.recorded)
	for _, copied := range []history{was.kept.Settings, was.offered.Settings, s.kept.Settings, s.offered.Settings} {
		keys = slices.AppendSeq(keys, maps.Keys(copied))
	}
	changes := make(map[string]*stored, len(keys))
	for _, key := range keys {
		changes[key] = s.inForce(key)
	}
	s.stored, s.schemes, s.series = was.stored.With(changes), was.schemes, slices.Clone(was.series)
	for key := range changes {
		s.recount(key, was)
	}
	s.protects = s.schemes > 0
	s.floor = strongest(s.kept.Titles, s.offered.Titles)
	for _, scheme := range s.floor {
		s.protects = s.protects || scheme != media.Clear
	}
	if _, decided := s.stored.Lookup(All); decided {
		s.kept.Doubt.Ended = s.kept.Doubt.Since
	} else {
		s.unknown = s.kept.Doubt.merge(s.offered.Doubt).holds()
	}
}

// inForce returns what the store and the copies say together of a key, or nil.
func (s *settings) inForce(key string) *stored {
	r, found := s.recorded.Lookup(key)
	version := r.Version
	if kept, ok := s.kept.Settings[key]; ok {
		r, found = kept, true
	}
	if offered := s.offered.Settings[key]; offered.mayFollow(r) {
		r, found = offered, true
	}
	if !found || r.Removed || key == markKey {
		return nil
	}
	return &stored{r.Scheme, version}
}

// recount brings schemes and series up to date for a key whose record may differ from was.
func (s *settings) recount(key string, was *settings) {
	if was.stored.Get(key).Scheme != media.Clear {
		s.schemes--
	}
	x, isSet := s.stored.Lookup(key)
	if x.Scheme != media.Clear {
		s.schemes++
	}
	switch at, listed := slices.BinarySearch(s.series, key); {
	case listed && !isSet:
		s.series = slices.Delete(s.series, at, at+1)
	case isSet && !listed && strings.HasPrefix(key, Series):
		s.series = slices.Insert(s.series, at, key)
	}
}

// stronger returns the verdict whose setting more DRM systems and devices can use, or else the first.
func stronger(a, b Verdict) Verdict {
	order := []media.Scheme{media.Both, media.CBCS, media.CENC, media.AES128, media.Clear}
	if slices.Index(order, b.Scheme) < slices.Index(order, a.Scheme) { // one of a later release is first, and is refused
		return b
	}
	return a
}

// now returns the settings with all that the store has. A video's record comes after its setting, so none is ever ahead.
// With an error, it returns the last that could be read.
func (p *Policy) now(ctx context.Context) (*settings, error) {
	if p.feed.Behind() {
		if err := p.feed.Sync(ctx); err != nil {
			return p.current.Load(), unknown(err)
		}
	}
	return p.current.Load(), nil
}

func unknown(why error) error {
	e := api.Errorf(http.StatusServiceUnavailable, "storage", "the origin does not know yet which titles are encrypted: %w", why)
	e.RetryAfter = time.Second
	return e
}

var (
	errUnheard = fmt.Errorf("it has not heard the other origins within %v", patience)
	errUnread  = fmt.Errorf("it has not read %s in its bucket (store.s3)", copiesPrefix)
)

// Known reports whether the origin knows all settings: those of the other origins, and those of its own past.
func (p *Policy) Known() bool {
	w := &p.witness
	return p.HasHeard() && (!w.unread.Load() || w.hadFile && w.bucketDown.Load()) && !p.current.Load().unknown
}

// HasHeard reports whether the origin has the records of the other origins, or has found its peer away.
func (p *Policy) HasHeard() bool {
	if !p.known.Load() && p.o.Known() {
		p.known.Store(true)
	}
	return p.known.Load()
}

// Scheme implements [media.Policy]. An origin that encrypts nothing does not wait for the others, or each restart would hold
// up viewers for a feature that is not in use. Edges refuse its clear copies of a title that it has missed. With a new
// store.dir it cannot tell that it encrypts nothing, and waits briefly.
func (p *Policy) Scheme(ctx context.Context, title string) (media.Scheme, error) {
	w := &p.witness
	for {
		heard, awaited, unread := p.HasHeard(), w.awaitsBucket(), w.unread.Load() // before the settings, which then have what has come
		s, err := p.now(ctx)
		if err != nil {
			return media.Clear, err
		}
		scheme, encrypts := media.Clear, s.protects || s.unknown
		if encrypts {
			scheme, err = p.judge(s).scheme(title)
		}
		var missing error
		switch {
		case awaited, unread && scheme == media.Clear && !w.vouchesFor(title):
			missing = errUnread
		case !heard && (encrypts || w.isNew() && time.Since(p.asked()) < briefly):
			missing = errUnheard
		default:
			return scheme, err
		}
		if time.Since(p.asked()) >= patience || !backoff.Sleep(ctx, 10*time.Millisecond) {
			return media.Clear, unknown(missing)
		}
	}
}

func (j *judge) scheme(title string) (media.Scheme, error) {
	v := j.verdict(title, 0)
	if v.Scheme == media.Clear && v.Source == api.ByDefault && j.unknown {
		return media.Clear, errWithheld
	}
	return v.Scheme, nil
}

// Verdicts returns a function that explains subjects, as far as the origin knows now. It is for one goroutine.
func (p *Policy) Verdicts(ctx context.Context) (func(subject string) Verdict, error) {
	s, err := p.now(ctx)
	j := p.judge(s)
	return func(subject string) Verdict { return j.verdict(subject, 0) }, err
}

// A listed is a result of [Policy.Titles].
type listed struct {
	Rules *Rules
	from  revisions
	at    time.Time // when it was last found to hold
}

// revisions identify what decides about titles besides the settings.
type revisions struct{ parts, library uint64 }

// Titles returns the defaults that are not clear, and the titles that differ from their default. It returns the same
// pointer for as long as these stay.
func (p *Policy) Titles(ctx context.Context) (*Rules, error) {
	s, err := p.now(ctx)
	if err != nil {
		return nil, err
	}
	last := s.titles.Load()
	if last != nil && (!s.protects || time.Since(last.at) < keep) {
		return last.Rules, nil
	}
	next := &listed{Rules: &Rules{}, at: time.Now()}
	if s.protects {
		next.from = p.revisions(s)
		next.Rules = p.rulesAfter(last, s, next.from)
	}
	s.titles.Store(next)
	return next.Rules, nil
}

func (p *Policy) revisions(s *settings) revisions {
	now := revisions{parts: p.o.PartsRevision()}
	if len(s.series) > 0 {
		now.library = p.o.LibraryRevision()
	}
	return now
}

// rulesAfter returns the rules of all titles, which are those of last if they still hold. last may be nil.
func (p *Policy) rulesAfter(last *listed, s *settings, now revisions) *Rules {
	if last != nil && last.from == now {
		return last.Rules
	}
	s.long.Clear() // a result that lasts must not rest on what held a moment ago
	all := p.judge(s).all()
	if last != nil && maps.Equal(all, *last.Rules) {
		return last.Rules
	}
	return &all
}

// A judge works out verdicts from one state of the settings and the library.
type judge struct {
	*settings
	o       *Options
	library Library           // nil: it was not needed yet
	bySlug  map[string]string // the subjects of series
}

func (p *Policy) judge(s *settings) *judge { return &judge{settings: s, o: &p.o} }

// maxDepth ends a circle of channels that are each other's inputs.
const maxDepth = 4

func (j *judge) verdict(subject string, depth int) Verdict {
	scheme, inFile := j.files[subject]
	own, isSet := j.stored.Lookup(j.keyOf(subject))
	former, remembered := j.stored.Lookup(formerPrefix + subject)
	var v Verdict
	switch {
	case subject == Channel || subject == Video:
		return stronger(Verdict{scheme, api.ByDefault, ""}, Verdict{j.stored.Get(All).Scheme, api.ByDefault, All})
	case scheme != media.Clear, inFile && !isSet:
		v = Verdict{scheme, api.ByFile, ""}
	case isSet:
		v = Verdict{own.Scheme, api.ByAPI, ""}
	case remembered:
		v = Verdict{former.Scheme, api.ByFormerFile, ""}
	case subject == All:
		return Verdict{Source: api.ByDefault}
	default:
		v = stronger(j.usual(subject), j.ofParts(subject, depth))
		if floor := j.floor.Of(subject); v.Scheme == media.Clear && floor != media.Clear && strings.HasPrefix(subject, "/") {
			return Verdict{floor, api.ByAPI, ""} // it is to become a setting
		}
		return v
	}
	if v.Scheme != media.Clear {
		return v
	}
	return stronger(v, j.ofParts(subject, depth))
}

// usual returns the verdict on a title or a series that has no setting.
func (j *judge) usual(subject string) Verdict {
	name, isVideo := strings.CutPrefix(subject, Video)
	v := j.verdict(areaOf(subject), 0)
	if !isVideo || len(j.series) == 0 {
		return v
	}
	switch series, exists := j.lib().SeriesOf(name); {
	case !exists: // the media of a removed video stay for a while, and it may have been an episode
		for _, subject := range j.series {
			v = stronger(v, Verdict{j.stored.Get(subject).Scheme, api.BySeries, subject})
		}
	case j.bySlug[series] != "":
		v = Verdict{j.stored.Get(j.bySlug[series]).Scheme, api.BySeries, j.bySlug[series]}
	}
	return v
}

func areaOf(subject string) string {
	if strings.HasPrefix(subject, Channel) {
		return Channel
	}
	return Video
}

func (j *judge) lib() Library {
	if j.library == nil {
		j.library, j.bySlug = j.o.Library(), make(map[string]string, len(j.series))
		for _, subject := range j.series {
			j.bySlug[j.library.SeriesName(subject[len(Series):])] = subject
		}
	}
	return j.library
}

// keyOf returns the key under which a subject is stored. That of a series may have another title.
func (j *judge) keyOf(subject string) string {
	if title, ok := strings.CutPrefix(subject, Series); ok {
		name := j.lib().SeriesName(title)
		return cmp.Or(j.bySlug[name], subject)
	}
	return subject
}

// A memo is the verdict on a long list of parts.
type memo struct {
	Verdict
	first *string
	at    time.Time
}

// ofParts returns the strongest verdict on the parts of a title.
func (j *judge) ofParts(title string, depth int) (v Verdict) {
	const long = 8
	if !j.protects || depth == maxDepth {
		return v
	}
	parts := j.o.Parts(title)
	if known, ok := j.long.Load(title); ok && len(parts) > long {
		if m := known.(*memo); m.first == &parts[0] && time.Since(m.at) < keep {
			return m.Verdict
		}
	}
	for _, part := range parts {
		v = stronger(v, Verdict{j.verdict(part, depth+1).Scheme, api.ByPart, part})
	}
	if len(parts) > long && depth == 0 {
		j.long.Store(title, &memo{v, &parts[0], time.Now()})
	}
	return v
}

// all returns the result of [Policy.Titles].
func (j *judge) all() Rules {
	titles := slices.AppendSeq(slices.Clone(j.o.Composed()), maps.Keys(j.files))
	titles = slices.AppendSeq(titles, maps.Keys(j.floor))
	for key := range j.stored.All() {
		titles = append(titles, strings.TrimPrefix(key, formerPrefix))
	}
	for _, subject := range j.series {
		for _, name := range j.o.Episodes(subject[len(Series):]) {
			titles = append(titles, Video+name)
		}
	}
	return j.rulesOf(titles)
}

// rulesOf returns the defaults that are not clear, and those of some titles that differ from their default.
func (j *judge) rulesOf(titles []string) Rules {
	all := Rules{}
	for _, title := range append([]string{Channel, Video}, titles...) {
		if !strings.HasPrefix(title, "/") {
			continue
		}
		if scheme := j.verdict(title, 0).Scheme; scheme != all[areaOf(title)] {
			all[title] = scheme
		}
	}
	return all
}
