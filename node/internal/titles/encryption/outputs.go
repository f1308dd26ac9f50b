package encryption

import (
	"context"
	"fmt"

	"weir/internal/media"
	"weir/internal/protocol/directory"
	"weir/node/titles/channels"
	"weir/origin/policy"
)

// ClearOutputs is a finder for outputs, which refuses a protected channel unless its settings allow them.
type ClearOutputs struct {
	media.Finder
	Lineup *channels.Lineup
}

// Source implements [media.Finder].
func (f ClearOutputs) Source(ctx context.Context, path string) (media.Source, string, error) {
	src, file, err := f.Finder.Source(ctx, path)
	if src == nil || err != nil {
		return nil, "", err
	}
	name := directory.Channel(path)
	scheme, err := f.Lineup.Policy.Scheme(ctx, policy.Channel+name)
	if scheme != media.Clear && !f.Lineup.Settings(name).ClearOutputs {
		err = fmt.Errorf("the channel has encryption %s, and outputs are not encrypted: allow that with channels.%s.clear_outputs", scheme, name)
	}
	if err != nil {
		return nil, "", err
	}
	return src, file, nil
}
