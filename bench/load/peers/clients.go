package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"
)

// load has a client, in a process of its own, ask a server over plain HTTP/1.1.
func (o *options) load(s *server, c *cell, d time.Duration) (r run, err error) {
	self, err := os.Executable()
	if err != nil {
		return r, err
	}
	args := []string{"-c", o.clientCPUs, self, "load", "-conns", strconv.Itoa(c.conns), "-for", d.String(),
		"-reads=" + strconv.FormatBool(c.reads), "-once=" + strconv.FormatBool(c.once), s.addr}
	for _, p := range c.paths {
		args = append(args, s.prefix+p)
	}
	before, _ := s.usage()
	cmd := exec.Command("taskset", args...)
	var said bytes.Buffer
	cmd.Stderr = &said
	text, err := cmd.Output()
	after, memory := s.usage()
	if err == nil {
		err = json.Unmarshal(text, &r.tally)
	}
	if err != nil {
		return r, fmt.Errorf("%s, %s: %w\n%s%s%s", s.name, c.name, err, tail(string(text)), tail(said.String()), tail(s.said.String()))
	}
	r.cpu, r.memory = after-before, memory
	if r.Errors > 0 {
		return r, fmt.Errorf("%s, %s: %d errors\n%s%s", s.name, c.name, r.Errors, tail(string(text)), tail(s.said.String()))
	}
	return r, nil
}

// client1 is the process of a client of our own.
func client1(args []string) error {
	f := flag.NewFlagSet("load", flag.ExitOnError)
	var l load
	f.IntVar(&l.conns, "conns", 64, "connections")
	f.DurationVar(&l.took, "for", 3*time.Second, "how long, at most")
	f.BoolVar(&l.copies, "reads", false, "read the answers")
	f.BoolVar(&l.once, "once", false, "ask once on each connection")
	if err := f.Parse(args); err != nil {
		return err
	}
	l.addr, l.paths = f.Arg(0), f.Args()[1:]
	t, err := l.run()
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(t)
}
