package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/mattn/go-isatty"

	"weir/internal/format/duration"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// clientFlags are common to all commands that use the API of a running node.
type clientFlags struct {
	Admin      string `placeholder:"URL" help:"The node's admin listener (default: $$WEIR_ADMIN, else the node that runs on this machine)."`
	AdminToken string `placeholder:"FILE" help:"File with its admin token (default: the token in $$WEIR_TOKEN, else that of the node on this machine)."`
	AdminCA    string `name:"admin-ca" env:"WEIR_CA" placeholder:"FILE" help:"PEM file with the CA of its certificate, if this machine does not trust that."`
	JSON       bool   `name:"json" help:"Print JSON, for scripts."`

	timeout time.Duration // of a request; 0: the client's default
}

func (f *clientFlags) wantsJSON() bool { return f.JSON }

// clientFor returns a client of the API of that kind of node.
func (f *clientFlags) clientFor(kind string) (*api.Client, error) {
	o, err := thisMachine().target(kind, f.Admin, f.AdminToken)
	if err != nil {
		return nil, err
	}
	if f.AdminCA != "" {
		if o.Roots, err = config.LoadRoots(f.AdminCA); err != nil {
			return nil, usageError{fmt.Errorf("--admin-ca: %v", err)} // not as a problem of a config
		}
	}
	o.SubPath = true
	o.Timeout = cmp.Or(f.timeout, o.Timeout)
	c, err := api.New(o)
	if err != nil && f.Admin == "" {
		return nil, usageError{fmt.Errorf("%s: %w", envAdmin, err)}
	} else if err != nil {
		return nil, usageError{fmt.Errorf("--admin: %w", err)}
	}
	return c, nil
}

// clients returns a client for each node that may run on this machine, or for the one that is named.
func (f *clientFlags) clients() (all []*api.Client, _ error) {
	for _, kind := range nodeKinds {
		c, err := f.clientFor(kind)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(all, func(other *api.Client) bool { return other.URL() == c.URL() }) {
			all = append(all, c)
		}
	}
	return all, nil
}

// isAbsent reports whether a request failed because no program listens there.
func isAbsent(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }

// operatorFlags are those of a command for an origin.
type operatorFlags struct {
	clientFlags `embed:""`
}

func (f *operatorFlags) client() (*api.Client, error) { return f.clientFor(config.KindOrigin) }

// edgeFlags are those of a command for an edge.
type edgeFlags struct {
	clientFlags `embed:""`
}

func (f *edgeFlags) client() (*api.Client, error) { return f.clientFor(config.KindEdge) }

// apiFlags are the flags of a command that uses the API of an origin or an edge.
type apiFlags interface {
	client() (*api.Client, error)
	wantsJSON() bool
}

// callAPI makes a request to a node, and prints the response as JSON or by say.
func callAPI[A any](f apiFlags, e env, ask func(*api.Client) (A, error), say func(A) error) error {
	client, err := f.client()
	if err != nil {
		return err
	}
	a, err := ask(client)
	if err != nil {
		return err
	}
	if f.wantsJSON() {
		return printJSON(e, a)
	}
	return say(a)
}

// printJSON prints v for scripts.
func printJSON(e env, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(e.out, "%s\n", text)
	return err
}

// atTerminal reports whether a person is at the other end of standard input.
func atTerminal(e env) bool {
	f, ok := e.in.(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}

// when is a time on the command line.
type when struct{ time.Time }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (w *when) UnmarshalText(p []byte) error {
	s := string(p)
	now := time.Now()
	if s == "now" {
		w.Time = now
		return nil
	}
	if strings.HasPrefix(s, "+") || strings.HasPrefix(s, "-") {
		if d, err := duration.Parse(s); err == nil {
			w.Time = now.Add(d)
			return nil
		}
	}
	t, err := time.Parse(time.RFC3339, s)
	if err != nil {
		return fmt.Errorf("%.40q is not a time: allowed are now, +30s, -2h, -1d, and times as 2026-11-25T20:15:00Z or 2026-11-25T21:15:00+01:00", s)
	}
	w.Time = t
	return nil
}
