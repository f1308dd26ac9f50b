package main

import (
	"context"
	"errors"

	"weir/internal/protocol/api"
)

type catalogSeriesCmd struct {
	Title    string  `arg:"" help:"The title of the series."`
	Backdrop *string `placeholder:"URL" help:"A wide image without text, for the viewers' app."`
	Featured *bool   `help:"The viewers' app leads with it; --featured=false takes that back."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (catalogSeriesCmd) Help() string {
	return `What is set here wins over the files beside its episodes.

Examples:
  weir catalog series Dragons --featured`
}

// Run implements the command.
func (c *catalogSeriesCmd) Run(ctx context.Context, e env) error {
	change := api.SeriesChange{Backdrop: c.Backdrop, Featured: c.Featured}
	if change == (api.SeriesChange{}) {
		return usageError{errors.New("nothing to set: give --featured or --backdrop")}
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Series, error) { return a.EditSeries(ctx, c.Title, change) }, func(e env, s api.Series) error {
		return printListing(e, api.Listing{Title: &s.Title, Backdrop: &s.Backdrop, Featured: &s.Featured})
	})
}
