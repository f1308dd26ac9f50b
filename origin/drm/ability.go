package drm

import (
	"cmp"
	"context"
	"slices"

	"weir/internal/media"
)

// Prepare returns why the origin would have no secret for a title that is about to be encrypted. It fetches the secret, or
// makes that of a fleet. A failure leaves no warning.
func (k *Keys) Prepare(ctx context.Context) error {
	k.settling.Lock()
	defer k.settling.Unlock()
	if _, s := k.current(); s != nil {
		return nil
	}
	if err := k.sync(ctx); err != nil {
		return err
	}
	if _, err := k.o.Settings().Secret.load(nil, false); err == nil && k.plan.Load() == nil {
		return nil // the first title records it
	}
	return k.loadSecret(ctx, true)
}

// LacksSecret reports whether the origin has looked for its secret in vain.
func (k *Keys) LacksSecret() bool {
	_, s := k.current()
	return s == nil && k.fault.Load() != nil
}

// LacksKeyServer reports whether the key server has failed to send this origin a title's first key.
func (k *Keys) LacksKeyServer() bool {
	k.vendor.mu.Lock()
	defer k.vendor.mu.Unlock()
	for t := range k.vendor.faults {
		if len(k.vendor.sets[t]) == 0 {
			return true
		}
	}
	return false
}

// NeedsKeyServer reports whether a title cannot be served under a setting before the key server responds. Once it has, the
// key is in the records of all origins.
func (k *Keys) NeedsKeyServer(title string, setting media.Scheme) bool {
	p := k.plan.Load()
	return p != nil && setting != media.Clear && slices.ContainsFunc(setting.Each(), func(scheme media.Scheme) bool {
		return k.isVendors(p, p.last(), scheme) && len(k.vendor.setsOf(stream{p.Secret, title, scheme})) == 0
	})
}

// EndTrial stops requesting a vendor's keys for a setting that a title was only tried with, and returns why that has failed.
// If the setting comes into force, the requests start again.
func (k *Keys) EndTrial(title string, setting media.Scheme) (failure error) {
	_, s := k.current()
	if s == nil {
		return nil
	}
	k.vendor.mu.Lock()
	defer k.vendor.mu.Unlock()
	for _, scheme := range setting.Each() {
		t := stream{s.id, title, scheme}
		failure = cmp.Or(failure, k.vendor.faults[t].err)
		delete(k.vendor.faults, t)
		delete(k.vendor.watched, t)
	}
	return failure
}
