package drm

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"slices"
	"sync"

	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// SecretPath is where an origin gives its secret to the others of its pair or its fleet.
const SecretPath = "/-/content-secret"

const (
	maxSecret = 4 << 10 // bytes
	// draftSuffix marks the file of a fleet's first secret until the records name it. Another origin's may get there first.
	draftSuffix = ".draft"
)

// ServeSecret responds to another origin at [SecretPath]. The caller verifies that origin, and encrypts the connection.
// A secret in drm.secret_file is not given away, since the operator may want it in no store.
func (k *Keys) ServeSecret(context.Context, *web.Request) (*web.Response, error) {
	f := &k.o.Settings().Secret
	if f.Name != "" && f.Name != f.Shared {
		return web.NewResponse(http.StatusConflict, nil), nil
	}
	text := k.Secret()
	// The records name a draft before it is in use. It is read first, since it goes once the other file is there.
	for _, file := range []string{f.Shared + draftSuffix, f.Shared} {
		if text == "" && f.Shared != "" {
			text, _ = f.Read(file) // it need not exist
		}
	}
	if text == "" {
		return web.NewResponse(http.StatusNoContent, nil), nil
	}
	return web.NewResponse(http.StatusOK, web.String(text), "Cache-Control", "no-store"), nil
}

// UnrecordedSecret returns the secret in the origin's file for as long as the records name none, and else "".
func (k *Keys) UnrecordedSecret() string {
	if k.plan.Load() != nil {
		return ""
	}
	s, _ := k.o.Settings().Secret.load(nil, false) // Warnings has the error
	if s == nil {
		return ""
	}
	return s.text
}

func isMissing(file string) bool {
	_, err := os.Stat(file)
	return errors.Is(err, fs.ErrNotExist)
}

// mayShare reports whether the origin lacks a secret that it may take from the others, or make for its fleet.
func (f *SecretFile) mayShare(p *plan) bool {
	return f.Shared != "" && isMissing(f.Shared) && (p == nil || p.Secret != f.Replaces)
}

// share stores the secret of the other origins. If a fleet has none yet, it makes the first. The caller holds k.settling.
func (k *Keys) share(ctx context.Context, settings *Settings) error {
	f, draft := &settings.Secret, settings.Secret.Shared+draftSuffix
	texts, failure := k.fetchSecrets(ctx)
	if k.plan.Load() == nil && failure == nil {
		failure = k.propose(ctx, settings, draft, cmp.Or(texts...))
	}
	if errors.Is(failure, records.ErrChanged) { // another origin was faster
		if err := k.sync(ctx); err != nil {
			return err
		}
		texts, failure = k.fetchSecrets(ctx)
	}
	p := k.plan.Load()
	if p == nil {
		return failure
	}
	if text, err := f.Read(draft); err == nil { // there is one only on an origin that has proposed
		texts = append(texts, text)
	}
	i := slices.IndexFunc(texts, func(text string) bool { return f.resolve(text).follows(p.Secret) })
	if i < 0 {
		return failure
	}
	if err := disk.Replace(disk.Private(), f.Shared, []byte(texts[i]+"\n")); err != nil {
		return err
	}
	_ = os.Remove(draft) // it is not read again
	return nil
}

// propose records the secret that another origin has, or else a new one, as the fleet's. It writes the file first, so that
// no crash loses a recorded secret.
func (k *Keys) propose(ctx context.Context, settings *Settings, draft, existing string) error {
	if isMissing(draft) {
		if err := disk.Replace(disk.Private(), draft, []byte(cmp.Or(existing, rand.Text()+rand.Text())+"\n")); err != nil {
			return err
		}
	}
	text, err := settings.Secret.Read(draft)
	if err != nil {
		return err
	}
	return k.writePlan(ctx, plan{Secret: SecretID(text), Eras: []era{eraOf(settings)}})
}

// fetchSecrets returns those of the other origins. The error names one that may have a further secret.
func (k *Keys) fetchSecrets(ctx context.Context) (texts []string, _ error) {
	if k.o.Others == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, tick)
	defer cancel()
	others := k.o.Others()
	texts, errs := make([]string, len(others)), make([]error, len(others))
	var calls sync.WaitGroup
	for i, name := range slices.Sorted(maps.Keys(others)) {
		calls.Go(func() { texts[i], errs[i] = fetchSecret(ctx, name, others[name]) })
	}
	calls.Wait()
	return slices.DeleteFunc(texts, func(text string) bool { return text == "" }), cmp.Or(errs...)
}

// fetchSecret returns the secret of another origin; "": it has none.
func fetchSecret(ctx context.Context, name string, origin web.Handler) (string, error) {
	text, status, err := web.Fetch(ctx, origin, &web.Request{Method: http.MethodGet, Path: SecretPath}, maxSecret)
	switch {
	case status == http.StatusNoContent:
		return "", nil
	case status == http.StatusConflict:
		return "", fmt.Errorf("origin %s has its secret in drm.secret_file, so all origins need that key and a copy of the file", name)
	case err != nil:
		return "", fmt.Errorf("origin %s does not respond: %w", name, err)
	}
	return string(text), nil
}
