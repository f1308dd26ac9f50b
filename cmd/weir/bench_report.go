package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"weir/bench/load/swarm"
	"weir/internal/format/textfile"
)

// resultFlags say how the result of simulated viewers is written.
type resultFlags struct {
	JSON bool   `help:"Print the report as JSON."`
	HTML string `placeholder:"FILE" help:"Also write the report with plots, as one self-contained page."`
}

// createPage creates the file of --html, so that a wrong name costs no run; nil: there is none.
func (f resultFlags) createPage() (*os.File, error) {
	if f.HTML == "" {
		return nil, nil
	}
	page, err := os.Create(f.HTML)
	if err != nil {
		return nil, usageError{fmt.Errorf("--html: %w", err)}
	}
	return page, nil
}

// write prints the result, and writes and closes the page.
func (f resultFlags) write(e env, r *swarm.Result, page *os.File) (err error) {
	if f.JSON {
		err = json.NewEncoder(e.out).Encode(r)
	} else {
		_, err = fmt.Fprint(e.out, r)
	}
	if page != nil {
		err = errors.Join(err, r.Page().WriteHTML(page), page.Close())
	}
	switch {
	case err != nil || r.Good():
		return err
	case r.IsRehearsal() && len(r.Limits) > 0 && r.Limits[0].Cause.IsGenerator():
		return exitCode(exitGenerator)
	}
	return errFound
}

type benchReportCmd struct {
	File []string `arg:"" sep:"none" placeholder:"FILE" help:"What weir bench viewers --json printed, one file for each machine."`
	resultFlags
}

// Help implements kong's HelpProvider.
func (benchReportCmd) Help() string {
	return `Prints the report of all machines together. It warns if one is missing, started late or was too busy to measure.

Exit codes: 0 all played without a fault, 1 not so, 2 wrong command line, 4 the first limit of a
rehearsal was that of a load generator.

Examples:
  weir bench report --html run.html load1.json load2.json load3.json`
}

// Run implements the command.
func (c *benchReportCmd) Run(e env) error {
	results := make([]*swarm.Result, len(c.File))
	for i, file := range c.File {
		text, err := os.ReadFile(file)
		if err != nil {
			return usageError{err}
		}
		results[i] = &swarm.Result{}
		if err := json.Unmarshal(textfile.UTF8(text), results[i]); err != nil {
			return usageError{fmt.Errorf("%s: it is not what weir bench viewers --json prints: %w", file, err)}
		}
	}
	all, err := swarm.Merge(c.File, results)
	if err != nil {
		return usageError{err}
	}
	page, err := c.createPage()
	if err != nil {
		return err
	}
	return c.write(e, all, page)
}
