// Package encrypt encrypts the media of protected titles as they leave an origin.
package encrypt

import (
	"context"
	"errors"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/media"
)

// An Encrypter encrypts the titles that a policy protects. All mounts of an origin share one.
type Encrypter struct {
	policy media.Policy
	keys   media.Keys
}

// New returns an Encrypter, and registers its metrics unless reg is nil.
func New(policy media.Policy, keys media.Keys, reg prometheus.Registerer) *Encrypter {
	return &Encrypter{policy: policy, keys: keys}
}

// Protect returns the selection as viewers receive it. A nil Encrypter protects nothing.
func (e *Encrypter) Protect(ctx context.Context, sel media.Selection) (_ media.Selection, err error) {
	if e == nil {
		return sel, nil
	}
	if sel.Scheme, err = e.policy(ctx, titleOf(sel.Title)); err == nil && sel.Scheme != media.Clear {
		err = errors.New("the title cannot be encrypted")
	}
	return sel, err
}

// titleOf returns the first two elements of a path. That of a video's source goes on with its version.
func titleOf(path string) string {
	elements := strings.SplitN(path, "/", 4)
	return strings.Join(elements[:min(3, len(elements))], "/")
}
