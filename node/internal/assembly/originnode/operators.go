package originnode

import (
	"context"

	"weir/node/internal/control/operators"
	"weir/node/operations/admin"
)

// openOperators lets operators have a password for the page.
func openOperators(env *partEnv, r *recordStore, dismiss func(ctx context.Context, operator string) error) *operators.Accounts {
	accounts := operators.New(operators.Options{Records: r.store, Lasts: !r.volatile})
	env.route(admin.AccountRoutes(accounts, dismiss)...)
	return accounts
}

// withdrawInvitationsOf ends those of an operator, with which they could still join a machine of their own.
func (p *Part) withdrawInvitationsOf(ctx context.Context, operator string) error {
	if p.Member == nil {
		return nil
	}
	return p.Member.Makers.WithdrawAllOf(ctx, operator)
}

// withErasure has the origin take removed subscribers out of the list of changes of its part, and returns that part.
func (p *Part) withErasure(part admin.Part) admin.Part {
	p.Life.Background("names in the origin's changes", func(ctx context.Context) error {
		return admin.EraseNames(ctx, part.Changes, p.subscribers.Owners.IsRemoved)
	})
	return part
}
