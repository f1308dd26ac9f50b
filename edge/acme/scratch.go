package acme

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"strings"

	"github.com/caddyserver/certmagic"
)

// A scratch is certmagic's storage for the time of one order, in memory and for one goroutine.
type scratch struct {
	files     map[string][]byte
	challenge func(json []byte) error // gets what certmagic stores for other nodes to respond with
}

func (s *scratch) add(files map[string][]byte) { maps.Copy(s.files, files) }

// account returns the files of the account.
func (s *scratch) account() map[string][]byte {
	files := maps.Clone(s.files)
	maps.DeleteFunc(files, func(key string, _ []byte) bool { return !strings.HasPrefix(key, "acme/") })
	return files
}

// Store implements [certmagic.Storage], as do the methods that follow.
func (s *scratch) Store(_ context.Context, key string, value []byte) error {
	if strings.Contains(key, "/challenge_tokens/") {
		return s.challenge(value)
	}
	s.files[key] = value
	return nil
}

func (s *scratch) Load(_ context.Context, key string) ([]byte, error) {
	value, ok := s.files[key]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return value, nil
}

func (s *scratch) Delete(_ context.Context, key string) error {
	delete(s.files, key)
	return nil
}

func (s *scratch) Exists(_ context.Context, key string) bool {
	_, ok := s.files[key]
	return ok
}

// List and Stat serve the search for an account without an email address, and the cleaning of storage.
func (*scratch) List(context.Context, string, bool) ([]string, error) {
	return nil, errors.ErrUnsupported
}

func (*scratch) Stat(context.Context, string) (certmagic.KeyInfo, error) {
	return certmagic.KeyInfo{}, errors.ErrUnsupported
}

// Lock has nothing to do: the edge holds the claim for the name.
func (*scratch) Lock(context.Context, string) error { return nil }

func (*scratch) Unlock(context.Context, string) error { return nil }
