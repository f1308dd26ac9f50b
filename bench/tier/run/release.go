package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"regexp"
	"runtime"
	"time"

	"golang.org/x/sync/errgroup"
)

// A candidate is a commit that becomes a release once all parts have passed with it.
type candidate struct {
	source   *source
	parts    []part
	ledger   ledger
	progress *log.Logger
}

// release runs those of the chosen parts that have not passed with their present inputs, and prints
// the table of all parts. It returns an error unless that table is green.
func release(ctx context.Context, out io.Writer, parts []part, chosen *regexp.Regexp) error {
	c, err := newCandidate(out, parts)
	if err != nil {
		return err
	}
	inPhase := func(when phase, atOnce int) error {
		var running errgroup.Group
		running.SetLimit(atOnce)
		for _, p := range c.parts {
			if p.phase == when && chosen.MatchString(p.String()) {
				running.Go(func() error { return c.try(ctx, p) })
			}
		}
		return running.Wait()
	}
	cores := runtime.GOMAXPROCS(0)
	errs := []error{inPhase(first, 1)}
	var beside errgroup.Group
	beside.Go(func() error { return inPhase(background, cores) })
	errs = append(errs, inPhase(story, 1))
	errs = append(errs, inPhase(pooled, 2*cores))
	errs = append(errs, beside.Wait())
	errs = append(errs, inPhase(alone, 1))
	errs = append(errs, c.summarize(out))
	return errors.Join(errs...)
}

func newCandidate(out io.Writer, parts []part) (*candidate, error) {
	source, err := readSource()
	if err != nil {
		return nil, err
	}
	c := &candidate{source: source, ledger: "bin/release", progress: log.New(out, "", log.Ltime)}
	for _, p := range parts {
		p.inputs, err = source.inputsOf(p.dir)
		if err != nil {
			return nil, err
		}
		p.fingerprint += source.fingerprint(wholeFiles(p))
		c.parts = append(c.parts, p)
	}
	return c, os.MkdirAll(string(c.ledger), 0o755)
}

// try runs a part unless it has passed, and records the verdict. A part that fails is no error.
func (c *candidate) try(ctx context.Context, p part) error {
	v, err := c.ledger.read(p)
	if err != nil || v.Passed || ctx.Err() != nil {
		return err
	}
	if err := c.source.unchanged(p.inputs); err != nil {
		return fmt.Errorf("%s was left out: %w", p, err)
	}
	file, err := os.Create(c.ledger.log(p, v.Failures))
	if err != nil {
		return err
	}
	if p.item == "" {
		c.progress.Printf("starts  %s", p)
	}
	started := time.Now()
	v.Passed = p.run(file) == nil // the log has the reason
	v.Took = time.Since(started).Round(time.Second)
	if err := file.Close(); err != nil || ctx.Err() != nil {
		return err
	}
	if err := c.source.unchanged(p.inputs); err != nil {
		return fmt.Errorf("%s does not count: %w", p, err)
	}
	v.Skipped, err = skipsIn(file.Name())
	if err != nil {
		return err
	}
	if v.Passed {
		c.progress.Printf("ok      %s (%v)", p, v.Took)
	} else {
		v.Failures++
		c.progress.Printf("FAILED  %s: %s", p, file.Name())
	}
	return c.ledger.write(p, v)
}
