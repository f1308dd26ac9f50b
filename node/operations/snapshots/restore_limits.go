package snapshots

import (
	"fmt"
	"strings"

	"weir/origin/catalog"
	"weir/origin/territories"
)

// keepLimits changes the saved parts of a channel so that they lift no later limit, and returns a note if any would have.
func (p *restoreRun) keepLimits(name string, parts []partVersions) (notes []string, err error) {
	if p.req.Reopen {
		return nil, nil
	}
	var all []string
	for i := range parts {
		var kept []string
		switch v := &parts[i]; v.kind {
		case catalogKind:
			v.saved.Value, kept, err = catalog.KeepLimits(p.Listing(name), v.now.Value, v.saved.Value, p.Sells)
		case rightsKind:
			v.saved.Value, kept, err = territories.KeepLimits(v.now.Value, v.saved.Value)
		}
		if err != nil {
			return nil, fmt.Errorf("compare the limits of channel %s: %w", name, err)
		}
		all = append(all, kept...)
	}
	if all == nil {
		return nil, nil
	}
	return []string{"the snapshot would open it to more viewers, so these stay unless you allow that (--reopen): " + strings.Join(all, ", ")}, nil
}
