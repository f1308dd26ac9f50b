package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"regexp"
	"strconv"
)

type subscriberImportCmd struct {
	File      string `arg:"" help:"A CSV file as a spreadsheet or another system has saved it, or - for standard input."`
	DryRun    bool   `help:"Print what would change, and change nothing."`
	DateOrder string `placeholder:"ORDER" help:"dmy or mdy, if the file's dates, such as 01/02/2027, do not tell."`
	TimeZone  string `placeholder:"ZONE" help:"The zone of dates and times that name none, such as Europe/Berlin (default: UTC)."`

	IgnoreColumns []string `placeholder:"HEADING" help:"Columns that do not count, by their headings or numbers."`
	Expires       string   `placeholder:"never" help:"Let a cell without a date mean that the subscription has no end, also if it has one now."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (subscriberImportCmd) Help() string {
	return `The file needs a column name, and may have password, expires, packages, streams, max_height, max_bitrate,
suspended, external_id and note. The names that other systems give these columns work too. All rows are
stored, or none. A subscriber who exists is changed, and keeps what the file has no column for.

A file is refused if a column that is not read may have dates or states, or if an empty cell would lift
an expiry, a suspension or a limit.

New subscribers without a password get a generated one. Those go to standard output as CSV, only this once.

Examples:
  weir subscribers import customers.csv --dry-run
  weir subscribers import customers.csv --time-zone Europe/Berlin > passwords.csv`
}

// Run implements the command.
func (c *subscriberImportCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	from := e.in
	if c.File != "-" {
		f, err := os.Open(c.File)
		if err != nil {
			return err
		}
		defer f.Close()
		if info, err := f.Stat(); err == nil && info.IsDir() {
			return usageError{errors.New(c.File + " is a directory: name a CSV file")}
		}
		from = f
	}
	query := url.Values{"dry_run": {strconv.FormatBool(c.DryRun)}, "date_order": {c.DateOrder}, "time_zone": {c.TimeZone}, "ignore_columns": c.IgnoreColumns}
	if c.Expires != "" {
		query.Set("expires", c.Expires)
	}
	a, err := client.ImportSubscribers(ctx, from, query)
	if err != nil {
		return fmt.Errorf("%s: %w", c.File, err)
	} else if c.JSON {
		return printJSON(e, a)
	}
	printWarnings(e, a.Warnings)
	summary := "%d added, %d changed, %d unchanged; %d passwords were generated.\n"
	suspended := "The import has suspended %d of these subscribers.\n"
	opened := "The import has opened %d of these accounts, and left %d newly without an end.\n"
	if c.DryRun {
		opened = "The import would open %d of these accounts, and leave %d newly without an end.\n"
		suspended = "The import would suspend %d of these subscribers.\n"
		summary = "Dry run: %d would be added, %d changed, %d unchanged; %d passwords would be generated.\n"
	}
	fmt.Fprintf(e.err, summary, a.Added, a.Updated, a.Unchanged, a.Generated)
	if a.Opened+a.Endless > 0 {
		fmt.Fprintf(e.err, opened, a.Opened, a.Endless)
	}
	if a.Suspended > 0 {
		fmt.Fprintf(e.err, suspended, a.Suspended)
	}
	if a.Passwords == "" {
		return nil
	}
	server, warnings := serverOfLinks(ctx, client)
	printWarnings(e, warnings)
	_, err = io.WriteString(exact(e.out), linkCell.ReplaceAllStringFunc(a.Passwords, func(cell string) string { return "," + server + cell[1:] }))
	return err
}

// linkCell matches the last cell of a row of generated passwords, with its comma.
var linkCell = regexp.MustCompile(`,/s/\w+\r\n`)

type subscriberExportCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *subscriberExportCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err == nil && c.JSON {
		err = usageError{errors.New("an export is CSV: weir subscribers list --json prints JSON")}
	}
	if err != nil {
		return err
	}
	for after := ""; ; {
		part, err := client.ExportSubscribers(ctx, after)
		if err == nil {
			_, err = io.WriteString(exact(e.out), part.CSV)
		}
		after = part.Next
		if err != nil || after == "" {
			return err
		}
	}
}
