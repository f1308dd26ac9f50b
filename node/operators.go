package node

import (
	"weir/node/admin"
	"weir/node/operators"
)

// openOperators lets operators have a password for the page.
func openOperators(env *originEnv, r *recordStore) *operators.Accounts {
	accounts := operators.New(operators.Options{Records: r.store, Lasts: !r.volatile})
	env.route(admin.AccountRoutes(accounts)...)
	return accounts
}
