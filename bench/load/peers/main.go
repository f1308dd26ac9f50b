// Command peers measures weir beside the servers that people would take in its place: H2O, nginx, Varnish
// and Apache Traffic Server.
//
// It promises a fair comparison: all run on this machine before one origin, each with its best
// configuration (conf), and they take turns, A B C A B C, so that what else the machine does hits
// all alike. Servers and client have processors of their own.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A table is one comparison: make measures it and returns the files that tell of it, by name.
// It may return files and an error: then the files show what failed.
type table struct {
	name string
	make func(*options, *origin) (map[string]string, error)
}

// tables returns all there are, in the order in which they are made.
func tables() []table {
	return []table{{"tls", (*options).tls}, {"tls-idle", (*options).silent}, {"lines", (*options).lines},
		{"shaped", (*options).shaped}, {"hits", (*options).hits}, {"coalescing", (*options).coalescing}}
}

type options struct {
	weir, peers, only, tables string
	serverCPUs, clientCPUs    string
	rounds, conns             int
	each                      time.Duration
	open, quick               bool
	out, profiles             string
}

func main() {
	if len(os.Args) > 1 && (os.Args[1] == "load" || os.Args[1] == "hold") {
		run := client1
		if os.Args[1] == "hold" {
			run = func(args []string) error { return hold(args, os.Stdin, os.Stdout) }
		}
		if err := run(os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if idleAsked(os.Args[1:]) || watchAsked(os.Args[1:]) {
		return
	}
	var o options
	flag.StringVar(&o.tables, "tables", "tls,tls-idle,lines,shaped,hits,coalescing", "which tables to make")
	flag.StringVar(&o.weir, "weir", "bin/weir", "the binary to measure; more, as NAME=FILE, by commas")
	flag.StringVar(&o.peers, "peers", strings.Join(peers, ","), "whom to measure it beside; over TLS those are h2o and nginx")
	flag.BoolVar(&o.open, "open", false, "measure weir without tokens as well")
	flag.StringVar(&o.only, "cells", "", "only cases whose name contains this; more, by |")
	flag.StringVar(&o.serverCPUs, "server-cpus", "0", "processors of the servers (taskset)")
	flag.StringVar(&o.clientCPUs, "client-cpus", "1", "processors of the client")
	flag.IntVar(&o.rounds, "rounds", 0, "how often each is measured; the medians count (default 7 for tls, else 3)")
	flag.DurationVar(&o.each, "for", 0, "how long each time (default 1s for tls, 10s for shaped, else 3s)")
	flag.BoolVar(&o.quick, "quick", false, "only the table tls, in 3 rounds of 500ms: a minute")
	flag.IntVar(&o.conns, "conns", 5000, "connections of the table tls-idle")
	flag.StringVar(&o.profiles, "profile", "", "a directory for CPU profiles of each weir in each case of the tables tls and shaped")
	flag.StringVar(&o.out, "out", "", "a directory for the tables (tls.md, ...) and the plot (hits.svg); without it the tables are printed")
	flag.Parse()
	if o.quick {
		o.tables, o.rounds, o.each = "tls", cmp.Or(o.rounds, 3), cmp.Or(o.each, 500*time.Millisecond)
	}
	if err := o.run(); err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

func (o *options) run() error {
	picked, err := o.picked()
	if err != nil {
		return err
	}
	from, err := newOrigin()
	if err != nil {
		return err
	}
	made := false
	for _, t := range picked {
		files, err := t.make(o, from)
		for name, text := range files {
			made = true
			if err := o.write(name, text); err != nil {
				return err
			}
		}
		if err != nil {
			return fmt.Errorf("table %s: %w", t.name, err)
		}
	}
	if !made {
		return fmt.Errorf("-cells %q: no case of the tables %s has that in its name", o.only, o.tables)
	}
	return nil
}

// picked returns the tables asked for, and says so where an option means nothing.
func (o *options) picked() (picked []table, err error) {
	var names []string
	for _, t := range tables() {
		names = append(names, t.name)
	}
	for name := range strings.SplitSeq(o.tables, ",") {
		i := slices.Index(names, name)
		if i < 0 {
			return nil, fmt.Errorf("-tables: there is no table %q; there are %s", name, strings.Join(names, ", "))
		}
		picked = append(picked, tables()[i])
	}
	for _, name := range o.others() {
		if !isPeer(name) {
			return nil, fmt.Errorf("-peers: %q is not known; there are %s", name, strings.Join(peers, ", "))
		}
	}
	if o.rounds < 0 || o.each < 0 || o.conns < 1 {
		return nil, errors.New("-rounds, -for and -conns must be above 0")
	}
	return picked, nil
}

// wants reports whether -cells lets a case be measured.
func (o *options) wants(name string) bool {
	return slices.ContainsFunc(strings.Split(o.only, "|"), func(part string) bool { return strings.Contains(name, part) })
}

// turns returns how often and how long each server is measured: as the options say, or else as the table does.
func (o *options) turns(rounds int, each time.Duration) (int, time.Duration) {
	return cmp.Or(o.rounds, rounds), cmp.Or(o.each, each)
}

// others returns whom weir is measured beside.
func (o *options) others() []string {
	return slices.DeleteFunc(strings.Split(o.peers, ","), func(s string) bool { return s == "" })
}

// write puts a file into the directory asked for, or prints it, if it is one to read.
func (o *options) write(name, text string) error {
	if o.out == "" {
		if filepath.Ext(name) == ".md" {
			fmt.Print(text)
		}
		return nil
	}
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(o.out, name), []byte(text), 0o644)
}

// start starts each weir, and those of its peers that may come. Paths are what they will be asked for.
func (o *options) start(from *origin, may func(name string) bool, paths ...string) (servers []*server, stop func(), err error) {
	stop = func() {
		for _, s := range servers {
			s.stop()
		}
	}
	defer func() {
		if err != nil {
			stop()
		}
	}()
	add := func(name, program string) error {
		s, err := newServer(name, o.serverCPUs, from, program, paths)
		if err != nil {
			return err
		}
		servers = append(servers, s)
		return s.ready("/2048.m3u8")
	}
	for one := range strings.SplitSeq(o.weir, ",") {
		name, file, ok := strings.Cut(one, "=")
		if !ok {
			name, file = "weir", one
		}
		if isPeer(name) {
			return servers, stop, fmt.Errorf("-weir: %q is the name of a peer", name)
		}
		if file, err = filepath.Abs(file); err == nil {
			err = add(name, file)
		}
		if err == nil && o.open {
			err = add(name+openMark, file)
		}
		if err != nil {
			return servers, stop, err
		}
	}
	for _, name := range o.others() {
		if may(name) {
			if err = add(name, ""); err != nil {
				return servers, stop, err
			}
		}
	}
	return servers, stop, nil
}
