package postgres

import (
	"strings"
	"testing"

	"weir/bench/fixture/pgserver"
)

// The database's machine is lost. Each node brings what it has into an empty one, without a restart.
func TestAnEmptyDatabaseTakesThePlaceOfALostOne(t *testing.T) {
	lost := server(t)
	a, b := on(t, lost.URL), on(t, lost.URL)
	a.set("before", "1")
	b.gets("before", "1")
	wrong := strings.Replace(lost.URL, pgserver.Password, "wrong", 1)
	if err := a.CheckNewURL(t.Context(), wrong); err == nil || a.IsLost(t.Context()) {
		t.Fatalf("the database works, and a wrong password gives %v", err)
	}
	lost.Stop()
	if !a.IsLost(t.Context()) {
		t.Fatal("the database is not lost")
	}

	pg := pgserver.Start(t)
	inherits := func(url string) bool {
		db, err := Open(t.Context(), Options{URL: url})
		must(t, err)
		defer db.Close()
		done, err := db.Inherit(t.Context(), a.Store)
		must(t, err)
		return done
	}
	used := pg.NewDatabase()
	on(t, used).set("theirs", "1")
	if inherits(used) || !inherits(pg.URL) {
		t.Fatal("only a database without records may change its fleet")
	}

	profiles, err := a.Profiles()
	must(t, err)
	defer profiles.Close()
	a.SetURL(pg.URL)
	must(t, a.AwaitSync(t.Context()))
	a.set("after", "2")
	b.SetURL(pg.URL)
	b.gets("after", "2")
	on(t, pg.URL).gets("before", "1", "after", "2")
	_, err = profiles.Get(t.Context(), []string{"ann"})
	must(t, err)
}
