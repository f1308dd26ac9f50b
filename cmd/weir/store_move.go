package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/storage/records/postgres"
	"weir/node/config"
	"weir/node/operations/admin"
	"weir/node/operations/storemove"
)

type storeMoveCmd struct {
	Database string `placeholder:"URL" help:"Move the running service into this empty PostgreSQL database. With -, the URL is read from standard input."`
	Config   string `short:"c" default:"/etc/weir/origin.yaml" placeholder:"FILE" help:"The node's config file, which names the database (default: ${default})."`
	Encoder  bool   `help:"The node is a weir encode."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (storeMoveCmd) Help() string {
	return `With --database, a running weir serve takes its service into PostgreSQL, so that a third origin can join.
Its origins restart in turn by themselves. HLS and DASH viewers play on, and publishers have to reconnect.
A service that has a database takes the new URL without a restart. If its database is lost, name an empty
one. That gets all records from this origin's copy, but not the viewers' profiles.

For nodes that config files have set up, add database to the config, run this on the node's machine, and
restart the node. Its next start moves what has changed since. A pair needs the command on one origin only.

Run it for each origin that is to join. Where the database has another record of the same name, that stays
in force, and the origin's is kept as a conflict. The origin's files stay as they are, and running the
command again changes nothing.

Examples:
  weir store move --database postgres://weir:PASSWORD@db.example/weir
  weir store move --config origin.yaml`
}

// Run implements the command.
func (c *storeMoveCmd) Run(ctx context.Context, e env) error {
	if c.Database != "" {
		return c.moveService(ctx, e)
	}
	load := loadOrigin
	if c.Encoder {
		load = func(file string) (*config.Origin, config.Problems, error) { return config.LoadEncoder(file) }
	}
	cfg, _, err := load(c.Config)
	if err == nil && cfg.DatabaseURL() == "" {
		err = fmt.Errorf("%s names no database to move the records into: add database or database_file, or use --database URL", c.Config)
	}
	if err != nil {
		return withAdvice(usageError{err})
	}
	x, err := storemove.Embedded(ctx, cfg, c.Encoder)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("there is nothing to move: neither store.dir nor encoder.channels_file of %s has records", c.Config)
	} else if err != nil {
		return withAdvice(err)
	}
	db, err := postgres.Open(ctx, postgres.Options{URL: cfg.DatabaseURL()})
	if err != nil {
		return err
	}
	defer db.Close()
	if err := db.Import(ctx, x); err != nil {
		return fmt.Errorf("%w; the same command goes on where this one stopped", err)
	}
	conflicts, err := admin.Conflicts(ctx, db)
	if err != nil {
		return err
	}
	fmt.Fprintf(e.out, "The records of %s (%d) are in %s. Restart the node to use it.\n", x.File, x.Count(), postgres.Redacted(cfg.DatabaseURL()))
	return printConflicts(e, conflicts)
}

// moveService has a running weir serve move its service, and waits until its origins use the database.
func (c *storeMoveCmd) moveService(ctx context.Context, e env) error {
	asked := api.StoreMoveRequest{Database: c.Database}
	if c.Database == "-" {
		text, err := io.ReadAll(io.LimitReader(e.in, api.MaxBody))
		if err != nil {
			return fmt.Errorf("--database: read standard input: %w", err)
		}
		if asked.Database, err = secretText(text); err != nil {
			return fmt.Errorf("--database: %w", err)
		}
	}
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.StoreMove, error) {
		move, err := client.MoveStore(ctx, asked)
		if reasonOf(err) == "no_such_path" {
			return move, errors.New("this node is no origin: run this on an origin")
		}
		if err != nil || !move.Moving {
			return move, err
		}
		fmt.Fprintln(e.err, "The records are in the database. The origins restart in turn to use it.")
		return awaitStoreMove(ctx, client)
	}, func(move api.StoreMove) error {
		if move.LostProfiles {
			fmt.Fprintln(e.err, "warning: an empty database has replaced the lost one. It has all records, but not the viewers' profiles.")
		}
		_, err := fmt.Fprintf(e.out, "The service uses %s. Add origins with: weir invite origin\n", move.Database)
		return err
	})
}

// storeMoveWithin is how long the command waits for the origins.
const storeMoveWithin = 3 * time.Minute

func awaitStoreMove(ctx context.Context, client *api.Client) (api.StoreMove, error) {
	ctx, cancel := context.WithTimeout(ctx, storeMoveWithin)
	defer cancel()
	why := "no origin has responded"
	for range loop.Every(ctx, time.Second/2) {
		switch move, err := client.StoreMove(ctx); {
		case ctx.Err() != nil:
		case err != nil: // the node may be restarting
			why = err.Error()
		case move.Moving:
			why = cmp.Or(move.Problem, "an origin is not ready yet")
		default:
			return move, nil
		}
	}
	return api.StoreMove{}, fmt.Errorf("the move is not complete: %s. The origins go on by themselves, and weir status shows what is wrong", why)
}
