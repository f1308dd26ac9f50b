package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/s3server"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

func TestAFleetSharesItsRecoveryKeyAndNoticesThatItWasLost(t *testing.T) {
	tier.Long(t)
	bucket := s3server.Start(t)
	join := func(pg *pgserver.Server, name string) operator {
		c := profilesOrigin(t)
		c.Database, c.Fleet.Name, c.Fleet.Listen = pg.URL, name, "127.0.0.1:0"
		c.Backups.S3.Bucket, c.Backups.S3.Endpoint, c.Backups.S3.CredentialsFile = s3server.Bucket, bucket.URL, bucket.CredentialsFile
		return newOperator(t, c)
	}
	problems := func(o operator) string {
		all, err := o.Snapshots(t.Context())
		return fmt.Sprint(all.Warnings, err)
	}
	copies := func(n int, suffix string) {
		t.Helper()
		eventually(t, fmt.Sprint(n, " copies that end in ", suffix), func() bool {
			keys := slices.DeleteFunc(bucket.Keys(), func(key string) bool { return !strings.Contains(key, ".zip") })
			return len(keys) == n && !slices.ContainsFunc(keys, func(key string) bool { return !strings.HasSuffix(key, suffix) })
		})
	}
	pg := pgserver.Start(t)
	a := join(pg, "a")
	a.linkOf("ann")
	a.makesSnapshot()
	copies(1, ".zip.age")
	b := join(pg, "b")
	b.makesSnapshot()
	copies(2, ".zip.age")
	key, err := a.ShowRecoveryKey(t.Context(), api.RecoveryKeyRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.ConfirmRecoveryKey(t.Context(), api.RecoveryConfirmation{Public: key.Public}); err != nil {
		t.Fatal(err)
	}
	copies(2, key.ID+".zip.age")
	for _, o := range []operator{a, b} {
		eventually(t, "no problem", func() bool { return problems(o) == "[] <nil>" })
	}

	empty := join(pgserver.Start(t), "a")
	eventually(t, "the problem", func() bool { return strings.Contains(problems(empty), "empty state") })
	empty.makesSnapshot()
	empty.sends("POST store/adopt")
	copies(3, ".zip.age")
}
