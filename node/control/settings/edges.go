package settings

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/protocol/directory"
	"weir/node/config"
)

const (
	maxDocument = 1 << 20 // bytes
	// lookEvery is how often an edge looks at the directories that it has. That costs no request.
	lookEvery = 250 * time.Millisecond
)

// Announcing adds the settings of edges to the directories of source. They have no other settings, and secrets only sealed.
func (k *Keeper) Announcing(source func() *directory.Directory, inForce func() *config.Origin) func() *directory.Directory {
	type state struct {
		document *document
		inForce  *config.Origin
	}
	var announced state
	var settings *directory.Settings
	var last, from *directory.Directory
	return func() *directory.Directory {
		if now := (state{k.current.Load(), inForce()}); now != announced {
			announced, settings = now, k.announcement(&now.inForce.Subscribers)
		}
		d := source()
		if d == nil {
			return nil
		}
		if d != from || settings != last.Settings {
			last, from = new(*d), d
			last.Settings = settings
		}
		return last
	}
}

// announcement returns what the origin tells edges; nil: nothing.
func (k *Keeper) announcement(shared *config.Subscribers) *directory.Settings {
	d := k.share(api.OnEdge)
	_, loaded := k.o.Node.Configs()
	if _, isServe := loaded.(*config.Serve); !isServe && d.Version == 0 { // the edges of a weir serve warn when it has lost its settings
		return nil
	}
	var secrets []string
	if shared.On() {
		secrets = shared.Secrets()
	}
	out := &directory.Settings{Document: encode(seal(d, secrets))}
	for _, secret := range secrets {
		out.Proofs = append(out.Proofs, proof(secret, out.Document))
	}
	return out
}

func proof(secret string, text []byte) []byte {
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte("weir settings\n"))
	h.Write(text)
	return h.Sum(nil)
}

func isProven(s *directory.Settings, secrets []string) bool {
	return slices.ContainsFunc(secrets, func(secret string) bool {
		want := proof(secret, s.Document)
		return slices.ContainsFunc(s.Proofs, func(p []byte) bool { return hmac.Equal(p, want) })
	})
}

// FollowDirectories takes the settings that an edge's origins announce, until ctx is done.
func (k *Keeper) FollowDirectories(ctx context.Context, announced func() []*directory.Settings, inForce func() *config.Edge) error {
	var heard []*directory.Settings
	var under *config.Edge
	for range loop.OnBeat(ctx, lookEvery) {
		if all, cfg := announced(), inForce(); !slices.Equal(all, heard) || cfg != under {
			heard, under = all, cfg
			k.report(receiving, k.hear(all, cfg))
		}
	}
	return nil
}

// hear takes the newest announcement that the edge can trust.
func (k *Keeper) hear(all []*directory.Settings, cfg *config.Edge) (refusal error) {
	shared := &cfg.Subscribers.Subscribers
	var trusted []*edgeDocument
	var missed error
	for _, s := range all {
		d, err := decode(s.Document)
		switch {
		case err != nil:
			refusal = err
		case !shared.On() && (cfg.Closed() || cfg.Hooks.Authorize != ""):
			refusal = cmp.Or(refusal, checkUnproven(d.keys(), cfg))
		case !shared.On(): // an open edge follows only what can do no harm
			risky := slices.DeleteFunc(d.keys(), isHarmless)
			maps.DeleteFunc(d.Settings, func(key string, _ any) bool { return !isHarmless(key) })
			missed = cmp.Or(missed, checkUnproven(risky, cfg))
			trusted = append(trusted, d)
		case !isProven(s, shared.Secrets()):
			if d.Version > 0 {
				refusal = errors.New("its origins cannot prove theirs: give them the same subscribers.secret_file")
			}
		default:
			if err := d.unseal(shared.Secrets()); err != nil {
				refusal = err
				continue
			}
			trusted = append(trusted, d)
		}
	}
	if len(trusted) == 0 {
		return refusal
	}
	var documents []*document
	for _, d := range trusted {
		documents = append(documents, &d.document)
	}
	return cmp.Or(k.takeNewest(documents), missed)
}

// isHarmless reports whether another party may choose a setting for an edge at which all may watch anyway. It must not
// lead viewers elsewhere, or give another site a right.
func isHarmless(key string) bool {
	switch key {
	case "brand.colour", "player.serve", "player.latency", "player.hosts", "xtream.serve", "xtream.time_zone", "tokens.streams", "tokens.streams_per", "cdn.currency":
		return true
	case "profiles.serve", "profiles.history", "profiles.self_service", "quality.auto", "quality.min_height", "quality.max_height", "quality.caps":
		return true
	}
	return false
}

// checkUnproven returns an error if an edge that cannot verify settings misses one that its file leaves open.
func checkUnproven(keys []string, cfg *config.Edge) error {
	for _, x := range config.ListSettings(cfg) {
		if slices.Contains(keys, x.Key) && !x.ReadOnly {
			return fmt.Errorf("its origins set %s, which this edge takes only with proof: give it that key in its file, or their subscribers.secret_file", x.Key)
		}
	}
	return nil
}

// decode reads a document from the network, without what does not concern edges.
func decode(text []byte) (*edgeDocument, error) {
	if len(text) > maxDocument {
		return nil, fmt.Errorf("an origin sends settings of %d bytes, and %d are allowed", len(text), maxDocument)
	}
	var d edgeDocument
	if err := json.Unmarshal(text, &d); err != nil {
		return nil, fmt.Errorf("an origin sends settings that cannot be read: %w", err)
	}
	d.Settings = d.Settings.For(api.OnEdge)
	return &d, nil
}
