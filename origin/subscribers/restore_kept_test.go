package subscribers

import (
	"maps"
	"slices"
	"testing"
	"testing/synctest"

	"weir/internal/storage/records"
)

// A restore of all skips those who are there, and only those of whom it would make nothing.
func TestARestoreSkipsOnlyThoseWhomItWouldKeep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t)
		r.addPackages("basic", "lost")
		saved := map[string]records.Record{}
		for _, name := range []string{"same", "renewed", "removed", "namesake", "orphan"} {
			r.put(name, `{"packages": ["basic"], "note": "\"created\":1,"}`)
			if name == "orphan" {
				r.put(name, `{"packages": ["lost"]}`)
			}
			saved[name] = r.saves(name)
		}
		r.put("newer", `{}`)
		r.put("renewed", `{"streams": 2}`)
		r.removes("removed")
		r.removes("namesake")
		r.put("namesake", `{"packages": ["basic"]}`)
		lost, err := r.o.Records.Get(t.Context(), packageKind, "lost")
		check(t, err)
		check(t, r.o.Records.Write(t.Context(), records.Change{Kind: packageKind, Key: "lost", Replaces: lost.Version}))
		for _, o := range []RestoreOptions{{}, {Missing: true, ReplacedLinks: true}, {ReplacedLinks: true}, {Overwrite: true}} {
			sieve, err := r.Restores.NewSieve(t.Context())
			check(t, err)
			for _, name := range slices.Sorted(maps.Keys(saved)) {
				rec := saved[name]
				kept := sieve.Keeps(&o, []byte(rec.Key), rec.Value)
				if want := name == "same" || !o.changesExisting() && (name == "renewed" || name == "orphan"); kept != want {
					t.Errorf("%+v: %s is skipped: %v", o, name, kept)
				}
				if !kept {
					continue
				}
				if out := r.restores(rec, o); out.ID != sieve.KeptID() || out.After != nil || out.Notes != nil {
					t.Errorf("%+v: %s is skipped, instead of %+v", o, name, out)
				}
			}
		}
	})
}
