package main

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

type loginCmd struct {
	clientFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (loginCmd) Help() string {
	return `The link works once, within 15 minutes. The browser then stays logged in for 7 days, with the rights of
the admin token that this command used. Without --admin it is for this machine's origin, edge or encoder.

Examples:
  weir login
  weir login --admin https://edge1:9190 --admin-token ann.token`
}

// A loginLink is what weir login prints.
type loginLink struct {
	URL     string    `json:"url"`
	Expires time.Time `json:"expires"`
}

// Run implements the command.
func (c *loginCmd) Run(ctx context.Context, e env) error {
	clients, err := c.clients()
	if err != nil {
		return err
	}
	var first error
	for _, client := range clients {
		var l loginLink
		l.URL, l.Expires, err = client.LoginLink(ctx)
		switch {
		case isAbsent(err):
			first = cmp.Or(first, err)
			continue
		case err != nil:
		case c.JSON:
			err = printJSON(e, l)
		default:
			_, err = fmt.Fprintln(e.out, l.URL)
		}
		return err
	}
	return first
}
