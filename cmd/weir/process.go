package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"weir/internal/storage/disk"
	"weir/internal/transport/fdstore"
	"weir/node"
	"weir/node/config"
	"weir/node/system/disks"
	"weir/node/system/listen"
	"weir/node/system/localauth"
)

// A signalled is why the context of a command has ended.
type signalled struct{ os.Signal }

func (s signalled) Error() string { return s.String() + " signal received" }
func (signalled) Unwrap() error   { return context.Canceled }

// untilSignal returns a context that ends at SIGINT or SIGTERM. A second signal ends weir at once.
func untilSignal() context.Context {
	ctx, cancel := context.WithCancelCause(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		s := <-signals
		signal.Stop(signals)
		cancel(signalled{s})
	}()
	return ctx
}

// restartedBySystemd reports whether ctx has ended by the RestartKillSignal of the package's units. That is SIGINT, since
// a package may replace a process of any release, and 1.1 obeys no other.
func restartedBySystemd(ctx context.Context) bool {
	return fdstore.Supervised() && context.Cause(ctx) == error(signalled{os.Interrupt})
}

// processFlags are common to the commands that run a node.
type processFlags struct {
	// Every later release has to know this flag: the one before it gives it.
	CheckOnly bool `hidden:"" help:"Check the config and the flags, and exit."`
}

// A process runs nodes, one after the other, and has the next process take their sockets over.
type process struct {
	env     env
	launch  launch
	store   *fdstore.Store
	program string // the path at which an upgrade puts the next binary
	unheld  error  // why systemd does not hold store

	disks         *disks.Monitor
	readingConfig disk.Turn
	outline       atomic.Pointer[config.Outline]
	phase         atomic.Int32                     // of the node
	sockets       atomic.Pointer[listen.Sockets]   // of the node; nil: it has none yet
	announced     atomic.Pointer[localauth.Notice] // how commands reach a weir serve; nil: it has not run yet
	waitsFor      atomic.Pointer[string]           // the fault for which the ports are closed; nil: there is none
	failed        atomic.Pointer[disks.Faults]     // see noteFailed; nil: no disk has failed since the node's start

	// One goroutine at a time uses these: that of the command, or the one that watches its node.
	isFirst    bool         // no node has run before, in this process or in one that has left it anything
	replaced   bool         // program is to take the place of this process
	keptBinary bool         // it could not, because a disk hangs
	leftOut    disks.Faults // the directories that the node does without
	tooFull    disks.Faults // those of them with which a start has failed
	subject    string       // of its notice; "": it has posted none
	stopNotice func()

	asker atomic.Pointer[os.File] // the connection of a weir restart that waits for this process to start; nil: there is none
}

// The phases of a process's node. Connections wait in the ports in all but nodeServes.
const (
	nodeStarts int32 = iota
	nodeServes       // also while it stops for good
	nodeRestarts
)

// askerItem is the name, in the store, of the connection of weir restart.
const askerItem = "weir restart"

// A runner runs one node. again: that has stopped to be made anew.
type runner func(ctx context.Context, p *process) (again bool, _ error)

// inProcess calls run whenever the disks allow, and replaces the process if its node has stopped for that. With
// --check-only it calls check.
func (f processFlags) inProcess(ctx context.Context, e env, l launch, check func(flags) error, run runner) error {
	if f.CheckOnly {
		return l.checkOnly(check)
	}
	program, err := programPath()
	if err != nil {
		return err
	}
	store, err := fdstore.Open()
	if err != nil {
		return err
	}
	defer store.Close()
	hangups := make(chan os.Signal, 1) // while no node runs, one would end the process
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	p := &process{env: e, launch: l, store: store, program: program, unheld: store.Deposit(), isFirst: !store.Has(),
		disks: disks.NewMonitor(disk.Private()), readingConfig: disk.NewTurn()}
	defer p.withdrawNotice()
	for _, item := range store.Take(askerItem) {
		p.asker.Store(item.File)
		_ = debug.SetCrashOutput(item.File, debug.CrashOptions{}) // else weir restart says that the log has the cause
	}
	return p.noteFailure(p.runNodes(ctx, run))
}

// runNodes returns when the process is to end. It does not return if another binary has taken its place.
func (p *process) runNodes(ctx context.Context, run runner) error {
	for {
		if ok, err := p.awaitDisks(ctx); !ok || p.replaced && ctx.Err() != nil {
			return err
		}
		if p.replaced && !p.isStuck() { // the disk has recovered
			return p.exec()
		}
		p.keptBinary, p.replaced = p.replaced, false
		again, err := p.runOne(ctx, run)
		switch {
		case ctx.Err() != nil:
			if p.phase.Load() == nodeRestarts && p.isStuck() { // systemd starts no process before this one has ended
				err = errors.Join(err, p.store.Strip())
			}
			return err
		case err != nil || !again && !p.replaced:
			return err
		case p.replaced && p.failed.Load() == nil && !p.isStuck(): // the next process would not know which disk had files
			return p.exec()
		}
	}
}

// runOne calls run, and watches the disks meanwhile. A start that a disk has spoilt is no error, and is to be repeated.
func (p *process) runOne(ctx context.Context, run runner) (again bool, err error) {
	if err := p.store.Reclaim(); err != nil {
		return false, err
	}
	p.sockets.Store(nil)
	p.phase.Store(nodeStarts)
	running, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	watched, stopWatching := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() { p.watchDisks(watched, giveUp) })
	again, err = run(running, p)
	stopWatching()
	watching.Wait()
	p.isFirst = false
	if context.Cause(running) == errDiskFailed || err != nil && p.phase.Load() == nodeStarts && p.mayStartAfter() {
		return true, nil
	}
	return again, err
}

// exec replaces the process by its program. It returns only if that fails.
func (p *process) exec() error {
	if asker := p.asker.Load(); asker != nil {
		if err := p.store.Put(fdstore.Item{Name: askerItem, File: asker}); err != nil {
			return err
		}
	}
	signal.Ignore(syscall.SIGHUP, syscall.SIGUSR2) // they would end the new program before it has its handlers
	return p.store.Exec(p.program, slices.Concat(os.Args[:1], p.launch.args))
}

// programPath returns the path by which the process was started. That may be a link, which an upgrade changes.
func programPath() (string, error) {
	resolved, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("find weir's own binary: %w (is /proc mounted?)", err)
	}
	named, err := exec.LookPath(os.Args[0])
	if err != nil {
		return resolved, nil
	}
	one, err := os.Stat(named)
	other, otherErr := os.Stat(resolved)
	if err != nil || otherErr != nil || !os.SameFile(one, other) {
		return resolved, nil
	}
	return filepath.Abs(named)
}

// reply tells a weir restart that waits for this process how its start has ended.
func (p *process) reply(text string) {
	asker := p.asker.Swap(nil)
	if asker == nil {
		return
	}
	_ = debug.SetCrashOutput(nil, debug.CrashOptions{})
	_ = asker.SetWriteDeadline(time.Now().Add(time.Second))
	fmt.Fprintln(asker, text) // the command may have gone
	_ = asker.Close()
}

// noteFailure replies with err, unless that is nil, and returns it.
func (p *process) noteFailure(err error) error {
	if err != nil {
		p.reply("the new process did not start, and its ports are closed: " + err.Error())
	}
	return err
}

// run runs n until ctx is done, or until it stops for a restart.
func (p *process) run(ctx context.Context, log *slog.Logger, n *node.Node) error {
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop()
	requests := make(chan *localauth.Request)
	if restarts, err := localauth.ListenForRestarts(n.Addrs().Admin); err != nil {
		log.Warn("weir restart cannot reach this node: send it SIGUSR2 instead", "error", err)
	} else {
		defer restarts.Close()
		watching.Go(func() { passOn(running, restarts, requests) })
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR2)
	defer signal.Stop(signals)
	watching.Go(func() {
		defer stop()
		for up, steady, done := n.Up(), n.Steady(), false; !done; {
			select {
			case <-up:
				up = nil
				p.phase.Store(nodeServes)
				p.tellSystemd(log)
			case <-steady:
				steady = nil
				p.replyRestarted(n)
			case <-signals:
				done = p.prepareExec(ctx, log, n, &localauth.Request{})
			case request := <-requests:
				done = p.prepareExec(ctx, log, n, request)
			case <-ctx.Done():
				if restartedBySystemd(ctx) {
					p.announceRestart(log, n, p.diskRefusal())
				} else if !fdstore.Supervised() && context.Cause(ctx) != errDiskFailed {
					log.Info("a stop closes the ports: to upgrade without refusing viewers, run weir restart instead")
				}
				return
			case <-running.Done():
				return
			}
		}
	})
	return n.Run(running)
}

func passOn(ctx context.Context, restarts *localauth.Restarts, requests chan<- *localauth.Request) {
	for request := restarts.Next(); request != nil; request = restarts.Next() {
		select {
		case requests <- request:
		case <-ctx.Done():
			_ = request.Conn.Close()
		}
	}
}

// tellSystemd says that the node serves. So systemctl start fails if a port is taken.
func (p *process) tellSystemd(log *slog.Logger) {
	if p.unheld != nil {
		log.Error("systemd cannot keep the ports open through a restart", "error", p.unheld)
	}
	if err := fdstore.Notify("READY=1\nSTATUS="); err != nil {
		log.Error("systemd does not know that the node is ready", "error", err)
	}
}

// replyRestarted tells a weir restart that waits for this process that n serves.
func (p *process) replyRestarted(n *node.Node) {
	reply := restartedReply + buildVersion()
	if kept, ended := n.InheritedStreams(); kept+ended > 0 {
		reply += fmt.Sprintf("\nStreams of endless MPEG-TS: %d kept, %d ended. Those over HTTPS cannot be kept.", kept, ended)
	}
	if len(p.leftOut) > 0 {
		reply += fmt.Sprintf("\nIt does without a directory, because %s.", p.leftOut)
	}
	if p.keptBinary {
		reply += "\nIt has read its config anew, but kept its binary, which cannot be replaced while a disk hangs."
	}
	p.reply(reply)
}

// prepareExec checks the disks, has the new binary check the config, and reports whether n is to stop for it. The
// request of a signal has no connection.
func (p *process) prepareExec(ctx context.Context, log *slog.Logger, n *node.Node, request *localauth.Request) bool {
	asker := request.Conn
	if asker != nil {
		defer asker.Close()
	}
	var err, fatal error
	switch refusal := p.diskRefusal(); {
	case refusal != nil && !request.Force:
		err = fmt.Errorf("%w (weir restart --force restarts it all the same)", refusal)
	case len(p.disks.Last(p.dirs()).Blocking()) > 0: // no binary could read the config from there
		fatal = refusal
	default:
		err = p.checkProgram(ctx, request.Force)
	}
	if err == nil && asker != nil {
		p.reply("another restart has begun")
		var conn *os.File
		conn, err = asker.File()
		p.asker.Store(conn)
	}
	if err != nil {
		log.Error("no restart: the node runs on as it is", "error", err)
		if asker != nil {
			_ = asker.SetWriteDeadline(time.Now().Add(time.Second))
			fmt.Fprintln(asker, runsOnReply, err) // the command may have gone
		}
		return false
	}
	p.replaced = true
	p.announceRestart(log, n, fatal)
	return true
}

// announceRestart makes the stop of n a restart. If there is a reason why no node can follow soon, its ports close.
func (p *process) announceRestart(log *slog.Logger, n *node.Node, reason error) {
	if reason != nil {
		log.Error("restarting: the ports close, so that viewers go elsewhere", "error", reason)
		if err := p.sockets.Load().Forsake(); err != nil {
			log.Error("connections may hang in a port that cannot be closed", "error", err)
		}
	}
	p.phase.Store(nodeRestarts)
	n.AnnounceRestart()
}

// checkWithin is how long a binary may take to check a config.
const checkWithin = 20 * time.Second

// maxReply is how much is passed on of what a binary that fails has printed.
const maxReply = 8 << 10

// checkProgram returns why the binary that is installed now could not take the place of this process.
func (p *process) checkProgram(ctx context.Context, force bool) error {
	ctx, cancel := context.WithTimeoutCause(ctx, checkWithin, fmt.Errorf("no result within %v", checkWithin))
	defer cancel()
	cmd := exec.CommandContext(ctx, p.program, append(slices.Clone(p.launch.args), "--check-only")...)
	if force {
		cmd.Env = append(os.Environ(), envForce+"=1")
	}
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if err == nil {
		return nil
	}
	out = bytes.TrimSpace(out[:min(len(out), maxReply)])
	return fmt.Errorf("%s fails to check the config (%w)\n%s", p.program, cmp.Or(context.Cause(ctx), err), out)
}
