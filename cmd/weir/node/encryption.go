package node

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/cmd/weir/config"
	"weir/cmd/weir/node/admin"
	"weir/internal/api"
	"weir/internal/backoff"
	"weir/internal/directory"
	"weir/internal/faultlog"
	"weir/internal/media"
	"weir/internal/records"
	"weir/internal/web"
	"weir/origin"
	"weir/origin/encrypt"
	"weir/origin/film"
	"weir/origin/policy"
)

// encryptionPart decides which titles are encrypted, and encrypts them.
type encryptionPart struct {
	*policy.Policy
	encrypter *encrypt.Encrypter
	finder    media.Finder   // of all titles, in the clear
	pair      *policy.Shared // nil: the origin is in no pair
	olderPeer atomic.Bool    // when it was last heard

	// Only watchEncryption replaces these.
	problems atomic.Pointer[map[string]string] // by channel
	listed   atomic.Pointer[policy.Rules]      // for the catalogue, which the policy reads in turn
}

func (b *originNode) openEncryption(cfg *config.Origin) error {
	e := &b.encryption
	e.problems.Store(&map[string]string{})
	e.listed.Store(&policy.Rules{})
	exportUnencryptable(b.o.Registry, func() int { return len(*e.problems.Load()) })
	witness, err := b.witness(cfg)
	if err != nil {
		return err
	}
	e.Policy, err = policy.New(policy.Options{Records: b.records, Witness: witness, Known: b.hasHeardOthers, Parts: b.partsOf, Composed: b.composedTitles,
		Library: func() policy.Library { return b.catalog.served.Overview() },
		Episodes: func(series string) (names []string) {
			for _, f := range b.catalog.served.Episodes(series) {
				names = append(names, f.Name)
			}
			return names
		}})
	if err != nil {
		return err
	}
	e.Configure(cfg.EncryptionRules())
	e.encrypter = encrypt.New(e.Scheme, b.keys, b.o.Registry)
	e.encrypter.Log, e.encrypter.HasOlderOrigin = b.log, b.hasOriginWithoutClearInits
	if cfg.Peer.On() && b.database == nil { // a fleet has the rules among its listings
		e.pair = policy.NewShared(e.Policy)
		b.shared = append(b.shared, e.pair)
	}
	b.preparers = append(b.preparers, func(c *changes, _, next *config.Origin) error {
		c.add(func() { e.Configure(next.EncryptionRules()) }, nil)
		return nil
	})
	b.warners = append(b.warners, b.encryptionWarnings, e.Warnings)
	return b.adoptDefinedSchemes()
}

// witness returns where the origin keeps the second copy of its settings.
func (b *originNode) witness(cfg *config.Origin) (policy.Witness, error) {
	w := policy.Witness{Bucket: b.storage.bucket, KeysVersion: b.keys.RecordVersion(), Log: b.log,
		Settled: func() bool { return b.hasMetOthers() && b.records.MayWrite() == nil }}
	if cfg.Store.Dir != "" {
		w.File = filepath.Join(cfg.Store.Dir, policy.WitnessName)
	}
	if db, alone := b.records.(*records.DB); alone && !cfg.Peer.On() && w.File != "" { // other origins have the records too
		w.Suspect = b.keys.HasUnrecordedSecret() && (cfg.DRM.SecretFile == "" || db.WasDamaged())
	}
	if w.Bucket == nil {
		return w, nil
	}
	recorded := map[string]bool{}
	for r, err := range records.All(context.Background(), b.records, film.Kind) {
		if err != nil {
			return w, fmt.Errorf("read which videos the store has: %w", err)
		}
		recorded[r.Key] = true
	}
	w.Had = func(video string) bool {
		_, isAsset := b.films.assets.Asset(video)
		return recorded[video] || isAsset
	}
	return w, nil
}

// hasMetOthers reports whether the store has met the peer's and the bucket's. A write before that makes it foreign to them.
func (b *originNode) hasMetOthers() bool {
	return (b.link == nil || b.pulled()) && b.films.library.Loaded()
}

// serveEncryption adds encryption to the API, whose other routes are complete but for those about channels. It returns these
// with their encryption.
func (b *originNode) serveEncryption(channels []admin.Route) []admin.Route {
	a := admin.Encryption{Policy: b.encryption.Policy, Catalog: b.catalog.served, Keys: b.keys, CheckName: config.CheckChannelName, Problem: b.whyNotEncrypted}
	problems := func(name string) string {
		return cmp.Or((*b.encryption.problems.Load())[name], b.keys.WhyUnserved(policy.Channel+name))
	}
	b.routes = append(a.Marking(b.routes, problems), a.Routes()...)
	b.life.background("encryption", b.watchEncryption)
	b.life.background("second copy of the encryption settings", b.encryption.Run)
	return a.Marking(channels, problems)
}

// adoptDefinedSchemes sets what definitions say of encryption. Only an edit of encoder.channels_file puts the key there.
func (b *originNode) adoptDefinedSchemes() error {
	ctx := context.Background()
	for _, name := range b.added.Names() {
		var d struct{ Encryption string }
		if json.Unmarshal(b.added.Definition(name), &d) != nil || d.Encryption == "" { // a broken one is reported as unusable
			continue
		}
		scheme, err := policy.ParseScheme(d.Encryption)
		if own, _, _ := b.encryption.Own(ctx, policy.Channel+name); err == nil && own == nil {
			err = b.encryption.Set(ctx, policy.Channel+name, "", &scheme)
		}
		if err != nil {
			return fmt.Errorf("encoder.channels_file: channel %s: %w", name, err)
		}
	}
	return nil
}

// hasHeardOthers reports whether the origin has the settings of its fleet and its pair, or has found its peer away.
func (b *originNode) hasHeardOthers() bool {
	if b.fleet != nil {
		return b.fleetListings() != nil
	}
	s := b.origin.PeerStatus()
	return s.Ready || s.State != origin.PeerStarting && b.pulled() && !slices.Contains(s.Behind, b.encryption.pair.Name())
}

// hasOriginWithoutClearInits reports whether another origin lacks the clear init segments of aes-128, and the I-frames of
// encrypted titles. They came with HLS in MPEG-TS.
func (b *originNode) hasOriginWithoutClearInits() bool {
	if m := b.catalog.merged.Load(); m != nil && m.NoTS {
		return true
	}
	if b.link == nil {
		return false
	}
	if s := b.origin.PeerStatus(); s.State == origin.PeerInSync || s.State == origin.PeerCatchingUp { // one that is away may return as it was
		b.encryption.olderPeer.Store(s.NoTS)
	}
	return b.encryption.olderPeer.Load()
}

// partsOf returns the titles whose media a title has: the programmes of a schedule, the channel of an asset, and the inputs
// that are titles of this origin.
func (b *originNode) partsOf(title string) (parts []string) {
	if name, ok := strings.CutPrefix(title, policy.Video); ok {
		channels := b.origin.CutFrom(name)
		if a, ok := b.films.assets.Asset(name); ok {
			channels = append(channels, a.Channel)
		}
		for _, channel := range channels {
			parts = append(parts, policy.Channel+channel)
		}
		return parts
	}
	name := strings.TrimPrefix(title, policy.Channel)
	if b.playout.Has(name) {
		return b.playout.Aired(name)
	}
	for _, in := range b.lineup.Settings(name).Input {
		if m := titleInURL.FindStringSubmatch(withoutSubPath(b.live.get(), in)); m != nil && isOwnHost(b.live.get(), m[1]) {
			parts = append(parts, m[2])
		}
	}
	return parts
}

// withoutSubPath returns an input without the path that a proxy removes, if it begins with public_url.
func withoutSubPath(cfg *config.Origin, input string) string {
	subPath := web.PublicURL(cfg.PublicURL).Path()
	if rest, ok := strings.CutPrefix(input, cfg.PublicURL+"/"); ok {
		return strings.TrimSuffix(cfg.PublicURL, subPath) + "/" + rest
	}
	return input
}

// titleInURL finds the host and the title of an input. A token or a subscriber's link may lie between them.
var titleInURL = regexp.MustCompile(`(?i:https?)://(?:[^/@\s]*@)?([^/\s]+)(?:/[ts]/[^/\s]+)?(/(?:live|vod)/[^/\s]+)/`)

// isOwnHost reports whether a host, with any port, is this machine, its peer, or the name that viewers use.
func isOwnHost(cfg *config.Origin, authority string) bool {
	hostOf := func(text string) string {
		if _, rest, ok := strings.Cut(text, "://"); ok {
			text, _, _ = strings.Cut(rest, "/")
		}
		return strings.ToLower((&url.URL{Host: text}).Hostname())
	}
	host := hostOf(authority)
	own := slices.Concat([]string{cfg.PublicURL, cfg.Catalog.URL, cfg.Listen}, cfg.Peer.Origins, cfg.TLS.ACME.Names)
	return config.Loopback(net.JoinHostPort(host, "0")) || slices.ContainsFunc(own, func(text string) bool { return hostOf(text) == host })
}

// composedTitles returns those for which partsOf may return any, and the removed videos, which may have been episodes.
func (b *originNode) composedTitles() (titles []string) {
	for _, name := range slices.Concat(b.playout.Names(), b.added.Names(), slices.Collect(maps.Keys(b.live.get().Channels.InFile()))) {
		titles = append(titles, policy.Channel+name)
	}
	for _, name := range slices.Concat(b.films.library.Removed(), b.origin.RemovedAssets(), b.assetNames()) {
		titles = append(titles, policy.Video+name)
	}
	return titles
}

// withEncrypted returns the source of a directory that also says which titles are encrypted.
func (b *originNode) withEncrypted(channels func() *directory.Directory) func() *directory.Directory {
	var last, from *directory.Directory
	var listed *policy.Rules
	var announced string
	return func() *directory.Directory {
		d := channels()
		titles, err := b.encryption.Titles(context.Background())
		if err != nil || !b.encryption.Known() { // viewers receive the error
			titles = nil
		}
		epoch := b.keys.Epoch()
		if d != nil && (d != from || titles != listed || epoch != announced) {
			last, from, listed = new(*d), d, titles
			announced = epoch
			last.Unsure = titles == nil
			if titles != nil {
				last.Encrypted = inEpoch(encryptedOf(*titles), epoch)
			}
		}
		return last
	}
}

func encryptedOf(titles policy.Rules) directory.Encrypted {
	all := make(directory.Encrypted, len(titles))
	for title, scheme := range titles {
		all[title] = string(scheme)
	}
	return all
}

// inEpoch adds the epoch of the keys to the schemes. Edges of every release purge a title whose value changes.
func inEpoch(titles directory.Encrypted, epoch string) directory.Encrypted {
	for title, scheme := range titles {
		if scheme != "" && epoch != "" {
			titles[title] = scheme + " " + epoch
		}
	}
	return titles
}

// clearOutputs is a finder for outputs, which refuses a protected channel unless its settings allow them.
type clearOutputs struct {
	media.Finder
	node *originNode
}

// Source implements [media.Finder].
func (f clearOutputs) Source(ctx context.Context, path string) (media.Source, string, error) {
	src, file, err := f.Finder.Source(ctx, path)
	if src == nil || err != nil {
		return nil, "", err
	}
	name := directory.Channel(path)
	scheme, err := f.node.encryption.Scheme(ctx, policy.Channel+name)
	if scheme != media.Clear && !f.node.lineup.Settings(name).ClearOutputs {
		err = fmt.Errorf("the channel has encryption %s, and outputs are not encrypted: allow that with channels.%s.clear_outputs", scheme, name)
	}
	if err != nil {
		return nil, "", err
	}
	return src, file, nil
}

// protectUpload sets the encryption of a video before its job starts. An episode that is replaced without one keeps that
// of its series, which the new file may not name.
func (b *originNode) protectUpload(ctx context.Context, name, text string) error {
	title := policy.Video + name
	if text == "" {
		verdict, err := b.encryption.Verdicts(ctx)
		if _, exists := b.films.library.Newest(name); err != nil || !exists {
			return err
		}
		if v := verdict(title); v.Source == api.BySeries && v.Scheme != media.Clear {
			return b.encryption.Set(ctx, title, "", &v.Scheme)
		}
		return nil
	}
	scheme, err := policy.ParseScheme(text)
	if err != nil {
		return err
	}
	return b.encryption.Set(ctx, title, "", &scheme)
}

// watchEncryption follows the fleet's config files, remembers this one, and looks for channels that cannot be encrypted.
func (b *originNode) watchEncryption(ctx context.Context) error {
	var faults faultlog.Log
	var remembered *config.Origin
	for first := true; first || backoff.Sleep(ctx, time.Second); first = false {
		b.fleetListings()
		b.hasOriginWithoutClearInits()                                                                                // it notes the peer's release also while no viewer asks
		if titles, err := b.encryption.Titles(ctx); err == nil && !maps.Equal(*titles, *b.encryption.listed.Load()) { // /-/ready reports an error
			b.encryption.listed.Store(titles)
		}
		if cfg := b.live.get(); cfg != remembered && b.hasMetOthers() {
			if err := b.encryption.Remember(ctx, slices.Collect(maps.Keys(cfg.Channels.InFile()))); err == nil {
				remembered = cfg
			} else if ctx.Err() == nil {
				faults.Any("remember").Warn(b.log, "cannot store which channels the config file encrypts, retrying", "error", err)
			}
		}
		problems, known := map[string]string{}, *b.encryption.problems.Load()
		for _, name := range slices.Concat(b.origin.RunningChannels(), b.playout.Names()) {
			if why := b.whyNotEncrypted(ctx, policy.Channel+name); why != "" {
				problems[name] = why
				if known[name] != why {
					b.log.Error("a channel cannot be encrypted, and is not served", "channel", name, "keys", "channels."+name+".encryption", "error", why)
				}
			}
		}
		b.encryption.problems.Store(&problems)
	}
	return nil
}

// whyNotEncrypted returns why a protected title cannot be served, or "".
func (b *originNode) whyNotEncrypted(ctx context.Context, title string) string {
	if scheme, err := b.encryption.Scheme(ctx, title); err != nil || scheme == media.Clear { // viewers receive the error
		return ""
	}
	src, _, _ := b.encryption.finder.Source(ctx, title+"/") // what is not there has no fault
	if src == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if err := b.encryption.encrypter.Check(ctx, title, src); err != nil {
		return err.Error()
	}
	return ""
}

func (b *originNode) encryptionWarnings() (all []string) {
	e := &b.encryption
	problems := *e.problems.Load()
	for _, name := range slices.Sorted(maps.Keys(problems)) {
		all = append(all, fmt.Sprintf("channel %s is not served (channels.%[1]s.encryption): %s", name, problems[name]))
	}
	var ofOthers string
	if e.pair != nil {
		ofOthers = e.pair.Warning(b.origin.PeerStatus().State == origin.PeerInSync)
	}
	if titles, err := e.Titles(context.Background()); err != nil {
		all = append(all, err.Error())
	} else if m := b.catalog.merged.Load(); m != nil && m.Unprotecting != "" && len(*titles) > 0 {
		ofOthers = "origin " + m.Unprotecting + " is of a release without encryption, and serves protected titles in the clear: upgrade it"
	}
	return slices.DeleteFunc(append(all, ofOthers), func(s string) bool { return s == "" })
}
