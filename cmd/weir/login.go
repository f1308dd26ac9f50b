package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"weir/internal/protocol/api"
)

type loginCmd struct {
	clientFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (loginCmd) Help() string {
	return `The link works once, within 15 minutes. The browser then stays logged in for 7 days, with the rights of
the admin token that this command used. Without --admin it is for this machine's origin, edge or encoder.
On a node without an admin token, the login only reads, and ends when the node stops.
To log in without this command, give yourself a password: weir operators add NAME.

Examples:
  weir login
  weir login --admin https://edge1:9190 --admin-token ann.token`
}

// A loginLink is what weir login prints.
type loginLink struct {
	URL     string    `json:"url"`
	Expires time.Time `json:"expires"`
	Local   string    `json:"local_url,omitempty"` // the same link by loopback, if URL has an address for other machines
}

func linkOfCode(code api.LoginCode) loginLink {
	if code.RemoteURL == "" {
		return loginLink{URL: code.URL, Expires: code.Expires}
	}
	return loginLink{URL: code.RemoteURL, Expires: code.Expires, Local: code.URL}
}

// print writes only the link to standard output, for scripts.
func (l loginLink) print(e env) error {
	_, err := fmt.Fprintln(e.out, l.URL)
	if l.Local != "" {
		fmt.Fprintln(e.err, "Through a tunnel or a container's published port, open this instead:", l.Local)
	}
	return err
}

// Run implements the command.
func (c *loginCmd) Run(ctx context.Context, e env) error {
	clients, err := c.clients()
	if err != nil {
		return err
	}
	var first error
	for _, client := range clients {
		code, err := client.LoginCode(ctx)
		switch {
		case isAbsent(err):
			first = cmp.Or(first, err)
			continue
		case err != nil:
		case c.JSON:
			err = printJSON(e, linkOfCode(code))
		default:
			err = linkOfCode(code).print(e)
		}
		return err
	}
	return first
}
