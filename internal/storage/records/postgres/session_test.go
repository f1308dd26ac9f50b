package postgres

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"weir/internal/storage/records"
)

func TestNoDefaultOfTheServerMatters(t *testing.T) {
	for _, way := range []string{"direct", "PgBouncer"} {
		t.Run(way, func(t *testing.T) {
			pg := server(t)
			defaults := ""
			for _, setting := range []string{"datestyle = 'SQL, DMY'", "intervalstyle = iso_8601", "timezone = 'Asia/Kathmandu'",
				"bytea_output = escape", "array_nulls = off", "client_encoding = SJIS", "standard_conforming_strings = off",
				"default_transaction_isolation = serializable", "lock_timeout = 1", "statement_timeout = '1h'", "idle_session_timeout = '1h'"} {
				defaults += "ALTER ROLE weir SET " + setting + ";"
			}
			pg.Exec(pg.URL, defaults)
			url := pg.URL
			if way == "PgBouncer" {
				url = pg.PgBouncer()
			}
			var all sync.WaitGroup
			for i := range 3 {
				all.Go(func() {
					n := on(t, url)
					for j := range 20 {
						n.set(fmt.Sprint("é", i), fmt.Sprint(j))
						_, err := n.Hold(t.Context(), records.Lease{Kind: "k", Key: "é", Holder: "€", For: time.Hour})
						must(t, err)
					}
				})
			}
			all.Wait()

			n := on(t, url)
			held, err := n.Leases(t.Context(), "k")
			if err != nil || len(held) != 1 || held[0].Key != "é" || held[0].Holder != "€" || held[0].For.Round(time.Hour) != time.Hour {
				t.Errorf("the leases are %v: %v", held, err)
			}
			r, _ := n.Get(t.Context(), "k", "é0")
			must(t, n.Write(t.Context(), records.Change{Kind: "k", Key: "é0", Replaces: r.Version, Forget: true}))
			on(t, url).gets("é0", "", "é1", "19", "é2", "19")

			var idle string
			must(t, n.pool.QueryRow(t.Context(), "SHOW idle_session_timeout").Scan(&idle))
			if way == "direct" && idle != "0" {
				t.Errorf("the server ends an idle session after %s", idle)
			}
		})
	}
}
