package node

import (
	"context"

	"weir/node/admin"
	"weir/node/operators"
)

// openOperators lets operators have a password for the page.
func openOperators(env *originEnv, r *recordStore, dismiss func(ctx context.Context, operator string) error) *operators.Accounts {
	accounts := operators.New(operators.Options{Records: r.store, Lasts: !r.volatile})
	env.route(admin.AccountRoutes(accounts, dismiss)...)
	return accounts
}

// withdrawInvitationsOf ends those of an operator, with which they could still join a machine of their own.
func (n *Node) withdrawInvitationsOf(ctx context.Context, operator string) error {
	if n.member == nil {
		return nil
	}
	return n.member.WithdrawAllOf(ctx, operator)
}
