package node

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
	"weir/internal/transport/web"
	"weir/origin/link"
)

// Whoever has the former secret can no longer call a node, and a new node takes the new one from the database.
func TestTheFleetsSecretIsReplaced(t *testing.T) {
	tier.Long(t)
	pg := pgserver.Start(t)
	join := func(name string) operator {
		c := guardedOrigin(t)
		c.Database, c.Fleet.Name, c.Fleet.Listen = pg.URL, name, "127.0.0.1:0"
		return newOperator(t, c)
	}
	a, b := join("a"), join("b")
	reaches := func(nodes int) {
		eventually(t, "all nodes", func() bool { return strings.Count(a.sends("GET secrets"), "name:fleet") == nodes })
	}
	reaches(2)
	former := a.origin.Components().Database.Secret()
	thief, err := link.NewMesh(string(former), tunnel.Direct, a.log.logger())
	if err != nil {
		t.Fatal(err)
	}
	defer thief.Close()
	isAdmitted := func() bool {
		resp, err := thief.Client(b.Addrs().Fleet).Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: "/"})
		if err == nil {
			resp.Close()
		}
		return err == nil
	}
	if !isAdmitted() {
		t.Fatal("the secret admits nobody")
	}
	a.sends(`POST secrets/fleet/replace {"grace": 0}`)
	eventually(t, "the end of the former secret", func() bool { return !isAdmitted() })
	eventually(t, "the database", func() bool { return !bytes.Equal(b.origin.Components().Database.Secret(), former) })
	join("c")
	reaches(3)
}

func TestThePairsKeyIsReplaced(t *testing.T) {
	tier.Long(t)
	a, b := newPairSites(t)
	a.startWithStore("")
	b.startWithStore("")
	a.becomes("in_sync")
	if _, err := a.ChangeSecret(t.Context(), api.SecretPair, "replace", api.SecretRequest{Grace: new(api.Seconds(0))}); err != nil {
		t.Fatal(err)
	}
	for _, s := range []*pairSite{a, b} {
		eventually(t, "the end of the former key", func() bool { return !strings.Contains(fmt.Sprint(s.origin.Config().Get().Peer.Keys), pairKey) })
	}
	b.halt()
	b.startWithStore("") // which writes the former key back to its file
	b.becomes("in_sync")
}
