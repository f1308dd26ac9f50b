package subscribers

import (
	"context"
	"slices"
)

// PackagesOf returns the packages that name a channel, in order.
func (r *Registry) PackagesOf(ctx context.Context, channel string) (names []string, _ error) {
	if r.o.Secret == "" { // subscribers are off
		return nil, nil
	}
	if err := r.catchUp(ctx); err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, p := range r.packages {
		if slices.Contains(p.Channels, channel) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}
