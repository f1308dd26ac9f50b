package main

import (
	"net/http"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// Every origin of a fleet lists each change once, also those of an origin that is gone.
func TestAFleetListsAllChanges(t *testing.T) {
	tier.Long(t)
	pg := pgserver.Start(t)
	var origins []storeOrigin
	for range 2 {
		s := fleetSite{t, t.TempDir()}
		s.configure("database: " + pg.URL)
		origins = append(origins, s.start())
	}
	origins[0].says(0, "wk", "publisher", "add", "first", "*")
	origins[0].stop()
	origins[1].says(0, "wk", "publisher", "add", "second", "*")
	client, err := api.New(api.Options{URL: "http://" + origins[1].Admin, Token: adminToken})
	if err != nil {
		t.Fatal(err)
	}
	var all api.Changes
	_, err = client.Forward(t.Context(), api.Forwarded{Method: http.MethodGet, Target: api.ChangesPath}, &all)
	if err != nil || all.Total != 2 || all.Changes[0].Object != "second" || all.Changes[1].Object != "first" {
		t.Errorf("%+v, %v", all, err)
	}
}
