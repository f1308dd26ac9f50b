package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"weir/bench/fixture/pgserver"
)

// becomesAFleet stops the pair, keeps its volumes, and starts deploy/compose/fleet. The test channel plays at each edge,
// and continues when its origin is killed. Prometheus sees that, and sees the channel on one origin alone.
func (c *composition) becomesAFleet(ctx context.Context, playlists []string) {
	c.postgresImage(ctx)
	c.must(c.compose(ctx, "down", "-t", "0"))
	c.env = append(c.env, "COMPOSE_FILE=docker-compose.yml:deploy/compose/fleet/compose.yml")
	services, err := c.compose(ctx, "config", "--services").Output()
	if err != nil {
		c.t.Fatal(err)
	}
	// Compose 1 also lists the pair's encoder, which a profile turns off. Naming it would start it.
	up := append([]string{"up", "-d", "--no-build"}, strings.Fields(strings.NewReplacer("grafana", "", "encoder", "").Replace(string(services)))...)
	c.must(c.compose(ctx, up...))
	shows := func(expr string, want float64) {
		c.t.Helper()
		c.eventually(30*time.Second, fmt.Sprint(expr, " at ", want), func() error {
			got, err := c.value(ctx, expr)
			if err == nil && got != want {
				err = fmt.Errorf("it is %v", got)
			}
			return err
		})
	}
	playsAfter := func(t time.Time) (is listedSegment) {
		c.t.Helper()
		for _, list := range playlists {
			c.eventually(30*time.Second, "a new segment", func() (err error) {
				if is, err = c.newest(ctx, list); err == nil && !is.date.After(t) {
					err = fmt.Errorf("the newest is %v", is)
				}
				return err
			})
		}
		return is
	}
	shows(`count(weir_fleet_nodes{state="alive"} == 3)`, 3)
	shows(`count(weir_edge_origins_up == 3)`, 3)
	was := playsAfter(time.Now())

	var channel struct{ Placement struct{ Origin string } }
	text, err := c.compose(ctx, "exec", "-T", "origin3", "weir", "channel", "show", "test", "--json").Output()
	if err != nil || json.Unmarshal(text, &channel) != nil {
		c.t.Fatalf("weir channel show: %v: %s", err, text)
	}
	origin := strings.TrimSuffix(channel.Placement.Origin, "-8083")
	c.must(c.compose(ctx, "kill", origin))
	if is := playsAfter(time.Now()); is.number <= was.number {
		c.t.Errorf("without %s the channel went from %v to %v", origin, was, is)
	}
	shows(`count(weir_fleet_nodes{state="dead"} == 1)`, 2)

	// The origin returns with the channel on its volume. Alerts about channels get no series from it. The origin
	// is drained first, since it would otherwise have the channel again within three scrapes.
	survivor := "origin1"
	if origin == survivor {
		survivor = "origin2"
	}
	c.must(c.compose(ctx, "exec", "-T", survivor, "weir", "fleet", "drain", channel.Placement.Origin))
	c.must(c.compose(ctx, "start", origin))
	shows(`count(weir_fleet_nodes{state="draining"} == 1)`, 3)
	shows(`sum(weir_fleet_moves_total)`, 1)
	const (
		publishers = `count(weir_origin_last_publish_timestamp_seconds and on (instance) weir_fleet_channels == 1)`
		// Only of the last three scrapes: Prometheus has the pair's series on its volume, and shows them for five minutes.
		series = `count(last_over_time({__name__=~"weir_origin_(last_publish.+|encoder_healthy)|weir_encoder_on_air", instance%s"%s:9180"}[15s])) or vector(0)`
	)
	shows(publishers, 1)
	shows(fmt.Sprintf(series, "=", origin), 0)

	// The channel returns to its origin, and leaves no series on the others.
	c.must(c.compose(ctx, "exec", "-T", survivor, "weir", "fleet", "undrain", channel.Placement.Origin))
	shows(`count(weir_fleet_nodes{state="alive"} == 3)`, 3)
	shows(`sum(weir_fleet_moves_total)`, 2)
	shows(fmt.Sprintf(series, "=", origin), 3)
	shows(fmt.Sprintf(series, "!=", origin), 0)
	shows(publishers, 1)
}

// postgresImage builds an image of this machine's PostgreSQL that starts as the official one does.
func (c *composition) postgresImage(ctx context.Context) {
	c.t.Helper()
	const script = `set -eu
		root=$1/rootfs version=$(basename "$(dirname "$2")") own=usr/lib/postgresql
		mkdir -p "$root/$own/$version/bin" "$root/$own/$version/lib" "$root/usr/share/postgresql" "$root/bin" "$root/etc"
		cp ../kubernetes/testdata/postgres "$root/entrypoint"
		cp "$2/initdb" "$2/postgres" "$root/$own/$version/bin"
		cp "$2/../lib/plpgsql.so" "$2/../lib/dict_snowball.so" "$root/$own/$version/lib"
		cp -r "$2/../../../../share/postgresql/$version" "$root/usr/share/postgresql"
		for tool in sh cat chown id mkdir setpriv; do cp -L "$(command -v $tool)" "$root/bin"; done
		ldd "$2/initdb" "$2/postgres" "$root"/bin/* | grep -o '[[:space:]]/[^ ]* (' | tr -d ' \t(' | sort -u | xargs cp -L --parents -t "$root"
		cp -L --parents /usr/share/zoneinfo/UTC "$root"
		echo postgres:x:999:999::/:/bin/sh >"$root/etc/passwd"
		printf 'FROM scratch\nENV PATH=/bin\nCOPY rootfs /\nENTRYPOINT ["/entrypoint"]\n' >"$1/Dockerfile"`
	dir := filepath.Join(c.dir, "postgres")
	c.must(exec.CommandContext(ctx, "sh", "-c", script, "sh", dir, pgserver.Programs(c.t)))
	c.engine.build(ctx, c, "-t", c.engine.tag("weir-e2e-postgres"), dir)
}
