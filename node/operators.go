package node

import (
	"context"
	"slices"

	"weir/node/internal/control/operators"
	"weir/node/operations/admin"
)

// openOperators lets operators have a password for the page.
func openOperators(env *originEnv, r *recordStore, dismiss func(ctx context.Context, operator string) error) *operators.Accounts {
	accounts := operators.New(operators.Options{Records: r.store, Lasts: !r.volatile})
	env.route(admin.AccountRoutes(accounts, dismiss)...)
	return accounts
}

// watchTokens has the status say what an admin token has issued when that ends.
func (n *coreNode) watchTokens(o *admin.Options) {
	watch, others := admin.NewTokenWatch(besideSettings(n.settings.File(), "admin-tokens.json")), o.Status
	o.Watch = watch
	o.Status = func() admin.Status {
		s := others()
		s.Problems = slices.Concat(s.Problems, watch.Warnings())
		return s
	}
	n.life.background("admin tokens", func(ctx context.Context) error { return n.admin.server.WatchTokens(ctx) })
}

// withdrawInvitationsOf ends those of an operator, with which they could still join a machine of their own.
func (b *originNode) withdrawInvitationsOf(ctx context.Context, operator string) error {
	if b.member == nil {
		return nil
	}
	return b.member.Makers.WithdrawAllOf(ctx, operator)
}
