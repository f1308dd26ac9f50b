package node

import (
	"weir/node/admin"
	"weir/node/config"
	"weir/node/operators"
)

// openOperators lets operators have a password for the page.
func (b *originNode) openOperators(cfg *config.Origin) error {
	b.admin.accounts = operators.New(operators.Options{Records: b.records, Lasts: cfg.DatabaseURL() != "" || RecordsFile(cfg) != ""})
	b.routes = append(b.routes, admin.AccountRoutes(b.admin.accounts)...)
	return nil
}
