package main

import (
	"context"
	"errors"
	"slices"
	"strings"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

// checkServing returns why an edge that is well in its cluster still keeps viewers out, as it may after an upgrade.
func checkServing(ctx context.Context, client *api.Client) error {
	n, err := client.Node(ctx)
	if err != nil {
		return err
	}
	stopping := []problem.Code{problem.DomainNotServed, problem.UsualPortTaken, problem.CertificateInvalid, problem.SettingsNotApplied}
	wrong := n.Status.Reasons
	for _, p := range n.Status.Problems {
		if slices.Contains(stopping, p.Code) {
			wrong = append(wrong, p.Text)
		}
	}
	if len(wrong) == 0 {
		return nil
	}
	return errors.New(n.Name + ": " + strings.Join(wrong, "; "))
}
