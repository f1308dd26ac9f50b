package snapshots

import (
	"context"
	"errors"
	"strings"

	"weir/internal/protocol/api"
)

// noteLoss returns err, unless it says what the restore would delete and the request is only a preview. That notes it.
func (p *restoreRun) noteLoss(err error) error {
	loss, ok := errors.AsType[api.Loss](err)
	if !ok || !p.req.DryRun {
		return err
	}
	p.note("this deletes " + string(loss))
	return nil
}

// checkLoss refuses the parts of a channel if their definition deletes recorded media, unless that is confirmed.
func (p *restoreRun) checkLoss(ctx context.Context, name string, parts []partVersions) error {
	for _, v := range parts {
		if v.kind == channelKind && !strings.HasSuffix(v.key, onAirSuffix) && !p.req.Confirmed {
			return p.noteLoss(p.LossOfDefinition(ctx, name, v.saved.Value).Refusal())
		}
	}
	return nil
}
