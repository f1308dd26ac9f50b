package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"text/tabwriter"
	"time"
)

// A checklist runs parts, each with a log of its own, and ends with their table. It reads nothing of earlier runs.
type checklist struct {
	runner   *runner
	logs     string // a directory
	progress *log.Logger

	mu   sync.Mutex // guards rows
	rows []row
}

// A row is how a part has ended.
type row struct {
	part   string
	log    string
	took   time.Duration
	err    error
	notes  []string // the tests that failed or were skipped
	missed set      // the tests that passed, but with a figure above its threshold
}

// runChecklist runs the parts, and returns an error unless all of them pass. A figure that misses its threshold beside
// other tests is measured again on the idle machine, and that measurement counts.
//
// The logs go into a new directory below dir, so that a repetition keeps those of the failure.
func runChecklist(r *runner, dir string, parts []part) error {
	if len(parts) == 0 {
		return errors.New("RUN matches no part, package or test")
	}
	logs := filepath.Join(dir, time.Now().Format("2006-01-02-150405"))
	if err := os.MkdirAll(logs, 0o755); err != nil {
		return err
	}
	c := &checklist{runner: r, logs: logs, progress: log.New(r.report.out, "", log.Ltime)}
	schedule(parts, c.check)
	var missed set
	for _, row := range c.rows {
		missed = append(missed, row.missed...)
	}
	if len(missed) > 0 {
		c.check(part{name: "missed figures", tests: missed, run: (*runner).judgeAlone})
	}
	return c.summarize()
}

var notInFileName = regexp.MustCompile(`[^\w.]+`)

func (c *checklist) check(p part) {
	if c.runner.isInterrupted() {
		return
	}
	name := filepath.Join(c.logs, notInFileName.ReplaceAllString(p.name, "-")+".log")
	c.progress.Printf("starts  %s: %s", p.name, name)
	started := time.Now()
	ended := c.runLogged(p, name)
	ended.part = p.name
	ended.log = name
	ended.took = time.Since(started).Round(time.Second)
	c.progress.Printf("%-6s  %s (%v)", ended.result(), p.name, ended.took)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.rows = append(c.rows, ended)
}

func (c *checklist) runLogged(p part, name string) (ended row) {
	file, err := os.Create(name)
	if err != nil {
		return row{err: err}
	}
	if p.target != nil {
		ended.err = runMake(p, file)
	} else {
		ended = c.runTests(p, file)
	}
	ended.err = errors.Join(ended.err, file.Close())
	return ended
}

func runMake(p part, log io.Writer) error {
	args := append([]string{"make"}, p.target...)
	if p.phase == background {
		args = niced(args)
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout = log
	cmd.Stderr = log
	return cmd.Run()
}

func (c *checklist) runTests(p part, log io.Writer) (ended row) {
	own := *c.runner
	own.report = newReport(log)
	p.run(&own, p.tests)
	ended.err = own.report.close()
	if errors.Is(ended.err, errNoneRan) { // this machine supports none of them, and the notes say so
		ended.err = nil
	}
	ended.notes = own.report.notes()
	ended.missed = own.report.missed(p.tests)
	return ended
}

func (r row) result() string {
	if r.err != nil {
		return "FAILED"
	}
	return "ok"
}

// summarize prints the table, and returns an error if a part has failed.
func (c *checklist) summarize() error {
	table := tabwriter.NewWriter(c.runner.report.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\npart\tresult\ttook")
	var notes []string
	var errs []error
	for _, row := range c.rows {
		fmt.Fprintf(table, "%s\t%s\t%v\n", row.part, row.result(), row.took)
		notes = append(notes, row.notes...)
		if row.err != nil {
			errs = append(errs, fmt.Errorf("%s: %w: see %s", row.part, row.err, row.log))
		}
	}
	notes = append(notes, fmt.Sprintf("The run took %v.", time.Since(c.runner.report.began).Round(time.Second)))
	fmt.Fprintf(table, "\n%s\n", strings.Join(notes, "\n"))
	errs = append(errs, table.Flush())
	return errors.Join(errs...)
}
