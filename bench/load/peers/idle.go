package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// An idler is what idle viewers cost a server, as weir bench connections tells it.
type idler struct {
	Held   int   `json:"held"`
	Alive  int   `json:"alive"`
	User   int64 `json:"user_bytes"`
	Base   int64 `json:"user_base_bytes"`
	Kernel int64 `json:"kernel_bytes"`
}

// idleAsked runs the command "idle" if args say so, and reports whether they do.
func idleAsked(args []string) bool {
	if len(args) == 0 || args[0] != "idle" {
		return false
	}
	if err := idle(args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
	return true
}

// idle is the command "idle": it has each server in turn hold connections that asked once, and
// prints a table of the memory that each takes.
func idle(args []string) error {
	f := flag.NewFlagSet("idle", flag.ExitOnError)
	weir := f.String("weir", "bin/weir", "the binary to measure")
	peers := f.String("peers", "nginx", "whom to measure it beside: h2o, nginx, varnish, trafficserver, by commas")
	conns := f.Int("conns", 15000, "connections; nginx is set up for 17000")
	cpus := f.String("server-cpus", "0", "processors of the servers (taskset)")
	if err := f.Parse(args); err != nil {
		return err
	}
	program, err := filepath.Abs(*weir)
	if err != nil {
		return err
	}
	from, err := newOrigin()
	if err != nil {
		return err
	}
	fmt.Printf("| server | connections | alive at the end | bytes of its own each | before the first, MiB | bytes of the kernel each, both ends |\n|---|---|---|---|---|---|\n")
	for _, name := range append([]string{"weir"}, strings.Split(*peers, ",")...) {
		r, err := weighIdle(name, *cpus, from, program, *conns)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		n := int64(max(r.Held, 1))
		fmt.Printf("| %s | %d | %d | %d | %d | %d |\n", name, r.Held, r.Alive, r.User/n, r.Base>>20, r.Kernel/n)
	}
	return nil
}

// weighIdle starts a server, has it hold connections, and ends it.
func weighIdle(name, cpus string, from *origin, program string, conns int) (r idler, err error) {
	s, err := newServer(name, cpus, from, program, nil)
	if err != nil {
		return r, err
	}
	defer s.stop()
	if err := s.ready("/2048.m3u8"); err != nil {
		return r, err
	}
	var pids []string
	for _, pid := range family(s.cmd.Process.Pid) {
		pids = append(pids, strconv.Itoa(pid))
	}
	cmd := exec.Command(program, "bench", "connections", "--json", "--for", "1s", "--count", strconv.Itoa(conns),
		"--url", "http://"+s.addr+s.prefix+"/2048.m3u8", "--pid", strings.Join(pids, ","))
	cmd.Stderr = os.Stderr
	text, err := cmd.Output()
	if wrong := json.Unmarshal(text, &r); wrong != nil { // connections that were lost are in the table
		return r, cmp.Or(err, errors.New("weir bench connections says nothing"))
	}
	return r, nil
}
