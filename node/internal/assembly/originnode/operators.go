package originnode

import (
	"context"

	"weir/node/internal/control/operators"
	"weir/node/operations/admin"
)

// openOperators lets operators have a password for the page.
func openOperators(env *originEnv, r *recordStore, dismiss func(ctx context.Context, operator string) error) *operators.Accounts {
	accounts := operators.New(operators.Options{Records: r.store, Lasts: !r.volatile})
	env.route(admin.AccountRoutes(accounts, dismiss)...)
	return accounts
}

// withdrawInvitationsOf ends those of an operator, with which they could still join a machine of their own.
func (b *Part) withdrawInvitationsOf(ctx context.Context, operator string) error {
	if b.Member == nil {
		return nil
	}
	return b.Member.Makers.WithdrawAllOf(ctx, operator)
}

// erasingNames has the origin take removed subscribers out of the list of changes of its part, and returns that part.
func (b *Part) erasingNames(p admin.Part) admin.Part {
	b.Life.Background("names in the origin's changes", func(ctx context.Context) error {
		return admin.EraseNames(ctx, p.Changes, b.subscribers.Owners.IsRemoved)
	})
	return p
}
