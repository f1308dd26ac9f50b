package node

import (
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

func TestAnOriginWarnsOfGroupsWithoutACatalogue(t *testing.T) {
	t.Parallel()
	for _, serve := range []bool{true, false} {
		c := originConfig()
		c.Admin.Tokens, c.Store.Dir, c.Subscribers.Secret, c.Catalog.Serve = namedTokens(), t.TempDir(), originsSecret, serve
		o := startOrigin(t, c)
		called[api.Package](t, o, 201, "PUT", api.PackagesPath+"/basic", `{"groups": ["news"]}`)
		if _, text := ask(t, "GET", "http://"+o.Addrs().Admin+"/-/ready"); strings.Contains(text, "set catalog.serve") == serve {
			t.Errorf("with catalog.serve %t: %s", serve, text)
		}
	}
}
