package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weir/internal/format/units"
	"weir/internal/protocol/api"
)

type cdnCmd struct {
	List   cdnListCmd   `cmd:"" default:"withargs" help:"List the CDNs with their state, viewers, bytes and cost."`
	Set    cdnSetCmd    `cmd:"" help:"Add a CDN, or change one."`
	Remove cdnRemoveCmd `cmd:"" help:"Remove a CDN. Its viewers go to the next one, or to the edges."`
	Check  cdnCheckCmd  `cmd:"" help:"Test a CDN through its public URL, and name the setting that is wrong."`
}

type cdnListCmd struct {
	Days bool   `help:"Show the peak, the hours watched and the bytes of each day (UTC) instead."`
	From string `placeholder:"DAY" help:"With --days: the first day, as in 2026-12-01 (default: 30 days before the last)."`
	To   string `placeholder:"DAY" help:"With --days: the last day (default: today)."`

	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (cdnListCmd) Help() string {
	return `Queries a running edge. The state is what that edge has found, and viewers and bytes are those of all edges.

Examples:
  weir cdn
  weir cdn --days --from 2026-12-01 --to 2026-12-31`
}

const cdnBytesNote = "Bytes are those of the segments that the edges have handed out, so the CDN's bill may differ."

// Run implements the command.
func (c *cdnListCmd) Run(ctx context.Context, e env) error {
	if !c.Days && (c.From != "" || c.To != "") {
		return usageError{errors.New("--from and --to need --days")}
	}
	return callAPI(&c.edgeFlags, e, func(client *api.Client) (api.CDNs, error) {
		return client.CDNs(ctx, c.From, c.To)
	}, func(all api.CDNs) error {
		printWarnings(e, all.Warnings)
		if c.Days {
			return printCDNDays(e, all.Days, all.Currency)
		}
		return printCDNs(e, all.CDNs, all.Currency)
	})
}

func cdnCost(cost *float64, currency string) string {
	if cost == nil {
		return "-"
	}
	return fmt.Sprintf("%.2f %s", *cost, printable(currency))
}

func printCDNs(e env, all []api.CDN, currency string) error {
	if len(all) == 0 {
		fmt.Fprintln(e.out, "There is no CDN. Add one with weir cdn set.")
		return nil
	}
	t := newTable("NAME", "USE", "STATE", "VIEWERS", "THIS MONTH", "COST", "LIMIT")
	for _, c := range all {
		use, limit := c.Use, "-"
		if len(c.Countries) > 0 {
			use += " in " + strings.Join(c.Countries, ",")
		}
		if c.MonthlyLimit > 0 {
			limit = fmt.Sprintf("%s (%s used)", units.BilledSize(c.MonthlyLimit), percentOf(float64(c.MonthBytes)/float64(c.MonthlyLimit)))
		}
		t.line(printable(c.Name), printable(use), printable(c.State), c.Viewers, units.BilledSize(c.MonthBytes), cdnCost(c.MonthCost, currency), limit)
	}
	if err := t.print(e.out); err != nil {
		return err
	}
	fmt.Fprintln(e.out)
	for _, c := range all {
		if c.Problem != "" {
			fmt.Fprintf(e.out, "%s: %s\n", printable(c.Name), printable(c.Problem))
		}
	}
	fmt.Fprintln(e.out, cdnBytesNote)
	return nil
}

func printCDNDays(e env, days []api.CDNDay, currency string) error {
	var hours float64
	var sent int64
	t := newTable("DAY", "CDN", "PEAK", "HOURS", "SENT", "COST")
	for _, d := range days {
		t.line(printable(d.Day), printable(d.CDN), d.Peak, fmt.Sprintf("%.2f", d.Hours), units.BilledSize(d.Bytes), cdnCost(d.Cost, currency))
		hours, sent = hours+d.Hours, sent+d.Bytes
	}
	if len(days) > 0 {
		if err := t.print(e.out); err != nil {
			return err
		}
	}
	fmt.Fprintf(e.out, "%.2f hours watched, %s sent\n%s\n", hours, units.BilledSize(sent), cdnBytesNote)
	return nil
}

type cdnCheckCmd struct {
	Target    string `arg:"" optional:"" name:"cdn" help:"The name of a CDN, or the URL of one in front of a whole edge (default: all CDNs, or public_url if there is none)."`
	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (cdnCheckCmd) Help() string {
	return `A running edge requests test objects through the CDN, which takes up to 20 s for each CDN. The exit code is 1 if a
test fails.

Examples:
  weir cdn check
  weir cdn check main
  weir cdn check https://tv.example.com`
}

// cdnCheckTimeout is longer than an edge takes for a check.
const cdnCheckTimeout = 30 * time.Second

// cdnChecks is what weir cdn check prints for scripts.
type cdnChecks struct {
	Passed bool           `json:"passed"`
	Checks []api.CDNCheck `json:"checks"`
}

// Run implements the command.
func (c *cdnCheckCmd) Run(ctx context.Context, e env) error {
	c.timeout = cdnCheckTimeout
	client, err := c.client()
	if err != nil {
		return err
	}
	requests, err := c.requests(ctx, client)
	if err != nil {
		return err
	}
	all := cdnChecks{Passed: true}
	for _, r := range requests {
		check, err := client.CheckCDN(ctx, r)
		if reasonOf(err) == "no_such_cdn" {
			return fmt.Errorf("this edge does not know the CDN %q: a new one reaches it within seconds, so try again. "+
				"weir cdn lists the names, weir status says why a setting does not arrive, and a URL begins with https://", r.CDN)
		} else if err != nil {
			return err
		}
		all.Checks = append(all.Checks, check)
		all.Passed = all.Passed && check.Passed
		if !c.JSON {
			printCDNCheck(e, check)
		}
	}
	if c.JSON {
		err = printJSON(e, all)
	}
	if err == nil && !all.Passed {
		return errFound
	}
	return err
}

func (c *cdnCheckCmd) requests(ctx context.Context, client *api.Client) (all []api.CDNCheckRequest, _ error) {
	switch target := strings.TrimSpace(c.Target); {
	case strings.Contains(target, "://"):
		return []api.CDNCheckRequest{{URL: target}}, nil
	case target != "":
		return []api.CDNCheckRequest{{CDN: target}}, nil
	}
	known, err := client.CDNs(ctx, "", "")
	for _, cdn := range known.CDNs {
		all = append(all, api.CDNCheckRequest{CDN: cdn.Name})
	}
	if len(all) == 0 {
		all = []api.CDNCheckRequest{{}} // which stands for public_url
	}
	return all, err
}

func printCDNCheck(e env, check api.CDNCheck) {
	outcome := "has passed"
	if !check.Passed {
		outcome = "has failed"
	}
	fmt.Fprintf(e.out, "%s at %s %s\n", printable(cmp.Or(check.CDN, "The CDN")), printable(check.URL), outcome)
	for _, test := range check.Tests {
		mark, text := "ok", printable(test.Name)
		if test.Problem != "" {
			mark, text = "warn", text+": "+printable(test.Problem)
		}
		if !test.Passed {
			mark = "FAIL"
		}
		fmt.Fprintf(e.out, "  %-4s  %s\n", mark, text)
	}
}
