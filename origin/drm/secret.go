package drm

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"weir/internal/media"
	"weir/internal/protocol/contentkey"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
)

// A secret is what keys and their IDs are derived from, and what a vendor's keys are encrypted with.
type secret struct {
	text string
	id   string // public, and in the plan

	formers []former // that it has replaced, the oldest first
}

func newSecret(text string) *secret {
	s := &secret{text: text}
	s.id = hex.EncodeToString(s.derive("id")[:4])
	return s
}

// derive returns 32 bytes for a purpose and its arguments.
func (s *secret) derive(words ...string) []byte {
	h := hmac.New(sha256.New, []byte(s.text))
	for _, w := range words {
		h.Write(append(binary.AppendUvarint(nil, uint64(len(w))), w...))
	}
	return h.Sum(nil)
}

// A key ID starts with the scheme and the tracks in one byte, and the start of the key period in five.
const idHead = 6

// protection returns the ID and the IV of a key. server is that of its era.
func (s *secret) protection(t stream, server string, tracks contentkey.Tracks, start int64) media.Protection {
	scheme := slices.Index([]media.Scheme{media.CBCS, media.CENC, media.AES128}, t.scheme) + 1
	id := s.keyID(t.title, server, headOf(byte(scheme<<4)|byte(tracks), start))
	return media.Protection{Scheme: t.scheme, KeyID: id, IV: [16]byte(s.derive("iv", string(id[:])))}
}

func headOf(first byte, start int64) []byte {
	return binary.BigEndian.AppendUint64(nil, uint64(first)<<40|uint64(start)&(1<<40-1))[8-idHead:]
}

// keyID completes an ID with a signature. So an ID shows which title it belongs to, and viewers cannot make up those of
// keys that no playlist has named yet.
func (s *secret) keyID(title, server string, head []byte) (id media.KeyID) {
	copy(id[copy(id[:], head):], s.derive("key id", title, server, string(head)))
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80 // some key servers accept only UUIDs of version 4
	return id
}

func (s *secret) key(id media.KeyID) contentkey.Key {
	return contentkey.Key(s.derive("key", string(id[:])))
}

func (s *secret) cipher() cipher.AEAD {
	block, _ := aes.NewCipher(s.derive("records")) // 32 bytes are a key
	aead, _ := cipher.NewGCM(block)
	return aead
}

// seal encrypts the value of a record. The nonce follows from the content, so two origins that have fetched the same keys
// write the same record, which is no conflict.
func (s *secret) seal(name string, plain []byte) []byte {
	aead := s.cipher()
	nonce := s.derive("nonce", name, string(plain))[:aead.NonceSize()]
	return aead.Seal(slices.Clone(nonce), nonce, plain, []byte(name))
}

func (s *secret) open(name string, sealed []byte) ([]byte, error) {
	aead := s.cipher()
	if len(sealed) < aead.NonceSize() {
		return nil, errors.New("it is too short")
	}
	return aead.Open(nil, sealed[:aead.NonceSize()], sealed[aead.NonceSize():], []byte(name))
}

// A SecretFile says where the secret is.
type SecretFile struct {
	Name string // "": the secret lasts as long as the process, like the records
	Read func(name string) (string, error)
	// Make has the file made when the first title is encrypted.
	Make bool
	// Seeds are keys that the origins of a pair share. Each makes its file from the first, so both have the same secret.
	Seeds []string
	// Shared is the file for a secret that comes from another origin, or that this one makes for its fleet; "": there is none.
	Shared string
	// Replaces is the ID of a secret that the operator gives up.
	Replaces string
	// Terms returns the secrets that have replaced each other in good order, if the one with this text is among them.
	// It may be nil.
	Terms func(text string) []Term
}

// load returns the secret that fits a plan, which may be nil. It makes the file if that is needed and no secret is lost by it.
func (f *SecretFile) load(p *plan, needed bool) (*secret, error) {
	first := p == nil || p.Secret == f.Replaces
	if name := cmp.Or(f.Name, f.Shared); !isMissing(name) {
		text, err := f.Read(name)
		if err != nil {
			return nil, fmt.Errorf("drm.secret_file: %w", err)
		}
		s := f.resolve(text)
		if !first && !s.follows(p.Secret) {
			return nil, fmt.Errorf("drm.secret_file: %s has the secret %s, but the keys are made with the secret %s: "+
				"if the store is from a backup made before weir secret replace content, copy the later secrets.json and secrets.key into store.dir and restart; else %s",
				name, s.id, p.Secret, remedy(p))
		}
		return s, nil
	}
	var made []*secret
	for _, seed := range f.Seeds {
		made = append(made, f.resolve(hex.EncodeToString(newSecret(seed).derive("secret of content keys", f.Replaces))))
	}
	made = append(made, newSecret(rand.Text()+rand.Text()))
	i := slices.IndexFunc(made, func(s *secret) bool { return first || s.follows(p.Secret) })
	switch {
	case !f.Make && f.Name == "" && !first:
		return nil, fmt.Errorf("drm.secret_file is not set, and the keys are made with the secret %s, which the first origin may have in store.dir as drm.secret: %s", p.Secret, remedy(p))
	case !f.Make && f.Name == "":
		return nil, errors.New("drm.secret_file is not set, and the origins of a fleet need the same secret: make one with openssl rand -hex 32")
	case !f.Make && first:
		return nil, fmt.Errorf("drm.secret_file: %s does not exist: restore it, or make the first secret with openssl rand -hex 32", f.Name)
	case !f.Make || i < 0:
		return nil, fmt.Errorf("drm.secret_file: %s does not exist, and the keys are made with its secret %s: %s", f.Name, p.Secret, remedy(p))
	case !needed:
		return nil, nil
	case f.Name != "":
		if err := disk.Replace(disk.Private(), f.Name, []byte(made[i].text+"\n")); err != nil {
			return nil, fmt.Errorf("drm.secret_file: %w", err)
		}
	}
	return made[i], nil
}

func remedy(p *plan) string {
	return fmt.Sprintf("copy the file from a backup or another origin, or set drm.replaces_secret: %q to give all titles new keys", p.Secret)
}

// Check returns why an origin with these records would serve no encrypted title, or else the ID of its secret; "": it has
// none yet, or needs none. encrypts says that it needs one even if the records know of no key. It changes nothing.
func (f *SecretFile) Check(all []records.Record, encrypts bool) (id string, _ error) {
	var p *plan
	for _, r := range all {
		if r.Kind == planKind && r.Key == planKey && r.Value != nil {
			p = parsePlan(r)
		}
	}
	if p == nil && (!encrypts || f.mayShare(p)) {
		return "", nil
	}
	s, err := f.load(p, false)
	if s == nil {
		return "", err
	}
	return s.id, nil
}

// HasUnrecordedSecret reports whether the secret's file exists, and the records know of no key.
func (k *Keys) HasUnrecordedSecret() bool {
	_, err := os.Stat(k.o.Settings().Secret.Name)
	return err == nil && k.plan.Load() == nil
}

// settle reads the secret, and records it in the plan if it is the first. It returns what is wrong with it. needed says that
// a title is encrypted.
func (k *Keys) settle(ctx context.Context, needed bool) error {
	k.settling.Lock()
	defer k.settling.Unlock()
	before := k.fault.Load()
	if before != nil && time.Since(k.settled) < tick/2 { // viewers do not have the file read more often
		return *before
	}
	k.settled = time.Now()
	if needed {
		k.needed = k.settled
	}
	err := k.loadSecret(ctx, time.Since(k.needed) < faultLife)
	if err == nil {
		k.fault.Store(nil)
		return nil
	}
	k.fault.Store(&err)
	if ctx.Err() == nil && (before == nil || (*before).Error() != err.Error()) {
		k.o.Log.Error("the secret of content keys cannot be used", "error", err)
	}
	return err
}

func (k *Keys) loadSecret(ctx context.Context, needed bool) error {
	settings := k.o.Settings()
	f := &settings.Secret
	p, s := k.current()
	switch {
	case p == nil && !needed && (f.Make || f.Name == ""), s != nil && f.Name == "" && f.Shared == "":
		return nil
	case p == nil && needed:
		if err := k.sync(ctx); err != nil {
			return err
		}
		p = k.plan.Load()
	}
	needed = needed || p != nil
	s, err := f.load(p, needed)
	if err != nil && needed && f.mayShare(p) {
		failure := k.share(ctx, settings)
		p = k.plan.Load()
		if failure != nil && p == nil {
			return fmt.Errorf("drm.secret_file is not set, and the fleet cannot make its secret: %w", failure)
		}
		if failure != nil {
			return fmt.Errorf("drm.secret_file is not set, and the secret %s cannot be fetched (%w): %s", p.Secret, failure, remedy(p))
		}
		s, err = f.load(p, needed)
	}
	if err != nil || !needed {
		return err
	}
	switch {
	case p == nil: // the title plays also if the records take no change now, and Run tries again
		p = &plan{Secret: s.id, Eras: []era{eraOf(settings)}}
		if k.plan.CompareAndSwap(nil, p) && k.o.HasMetPeer() {
			k.reportRecords(ctx, k.writePlan(ctx, *p))
		}
	case p.Secret != s.id:
		next := *p
		next.Secret, next.Replaced = s.id, true
		err := k.writePlan(ctx, next)
		if s.follows(p.Secret) { // all origins change at the time of its term, also while the records take no change
			k.reportRecords(ctx, err)
		} else if err != nil {
			return fmt.Errorf("drm.replaces_secret: the new secret cannot be recorded: %w", err)
		}
	}
	former := k.secret.Swap(s)
	if former == nil || former.id != s.id {
		k.o.Log.Info("content keys are made with this secret", "file", cmp.Or(f.Name, f.Shared), "value", s.id)
	}
	return nil
}
