package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"slices"
	"sync"
	"syscall"
	"time"

	"weir/internal/transport/fdstore"
	"weir/node"
	"weir/node/localauth"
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
// release 1.1 has to obey it too.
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
	args    []string // that start the same node again
	store   *fdstore.Store
	program string // the path at which an upgrade puts the next binary
	unheld  error  // why systemd does not hold store

	// One goroutine at a time uses these: that of the command, or the one that watches its node.
	asker    *os.File // the connection of a weir restart that waits for this process to start; nil: there is none
	replaced bool     // program is to take the place of this process
}

// askerItem is the name, in the store, of the connection of weir restart.
const askerItem = "weir restart"

// inProcess calls run, and then replaces the process if its node has stopped for that. With --check-only it calls check.
func (f processFlags) inProcess(ctx context.Context, e env, args []string, check func() error, run func(*process) error) error {
	if f.CheckOnly {
		return check()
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
	p := &process{env: e, args: args, store: store, program: program, unheld: store.Deposit()}
	for _, item := range store.Take(askerItem) {
		p.asker = item.File
		_ = debug.SetCrashOutput(p.asker, debug.CrashOptions{}) // else weir restart says that the log has the cause
	}
	err = run(p)
	if err == nil && p.replaced && ctx.Err() == nil {
		err = p.exec()
	}
	return p.noteFailure(err)
}

// exec replaces the process by its program. It returns only if that fails.
func (p *process) exec() error {
	if p.asker != nil {
		if err := p.store.Put(fdstore.Item{Name: askerItem, File: p.asker}); err != nil {
			return err
		}
	}
	signal.Ignore(syscall.SIGHUP, syscall.SIGUSR2) // they would end the new program before it has its handlers
	return p.store.Exec(p.program, slices.Concat(os.Args[:1], p.args))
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
	if p.asker == nil {
		return
	}
	_ = debug.SetCrashOutput(nil, debug.CrashOptions{})
	_ = p.asker.SetWriteDeadline(time.Now().Add(time.Second))
	fmt.Fprintln(p.asker, text) // the command may have gone
	_ = p.asker.Close()
	p.asker = nil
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
	askers := make(chan *net.UnixConn)
	if restarts, err := localauth.ListenForRestarts(n.Addrs().Admin); err != nil {
		log.Warn("weir restart cannot reach this node: send it SIGUSR2 instead", "error", err)
	} else {
		defer restarts.Close()
		watching.Go(func() { passOn(running, restarts, askers) })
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
				p.tellSystemd(log)
			case <-steady:
				steady = nil
				p.replyRestarted(n)
			case <-signals:
				done = p.prepareExec(ctx, log, n, nil)
			case asker := <-askers:
				done = p.prepareExec(ctx, log, n, asker)
			case <-ctx.Done():
				if restartedBySystemd(ctx) {
					n.AnnounceRestart()
				} else if !fdstore.Supervised() {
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

func passOn(ctx context.Context, restarts *localauth.Restarts, askers chan<- *net.UnixConn) {
	for conn := restarts.Next(); conn != nil; conn = restarts.Next() {
		select {
		case askers <- conn:
		case <-ctx.Done():
			_ = conn.Close()
		}
	}
}

// tellSystemd says that the node serves. So systemctl start fails if a port is taken.
func (p *process) tellSystemd(log *slog.Logger) {
	if p.unheld != nil {
		log.Error("systemd cannot keep the ports open through a restart", "error", p.unheld)
	}
	if err := fdstore.Notify("READY=1"); err != nil {
		log.Error("systemd does not know that the node is ready", "error", err)
	}
}

// replyRestarted tells a weir restart that waits for this process that n serves.
func (p *process) replyRestarted(n *node.Node) {
	reply := restartedReply + buildVersion()
	if kept, ended := n.InheritedStreams(); kept+ended > 0 {
		reply += fmt.Sprintf("\nStreams of endless MPEG-TS: %d kept, %d ended. Those over HTTPS cannot be kept.", kept, ended)
	}
	p.reply(reply)
}

// prepareExec has the new binary check the config, and reports whether n is to stop for it. asker may be nil.
func (p *process) prepareExec(ctx context.Context, log *slog.Logger, n *node.Node, asker *net.UnixConn) bool {
	err := p.checkProgram(ctx)
	if asker != nil {
		defer asker.Close()
	}
	if err == nil && asker != nil {
		p.reply("another restart has begun")
		p.asker, err = asker.File()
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
	n.AnnounceRestart()
	return true
}

// checkWithin is how long a binary may take to check a config.
const checkWithin = 15 * time.Second

// maxReply is how much is passed on of what a binary that fails has printed.
const maxReply = 8 << 10

// checkProgram returns why the binary that is installed now could not take the place of this process.
func (p *process) checkProgram(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, checkWithin, fmt.Errorf("no result within %v", checkWithin))
	defer cancel()
	cmd := exec.CommandContext(ctx, p.program, append(slices.Clone(p.args), "--check-only")...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if err == nil {
		return nil
	}
	out = bytes.TrimSpace(out[:min(len(out), maxReply)])
	return fmt.Errorf("%s fails to check the config (%w)\n%s", p.program, cmp.Or(context.Cause(ctx), err), out)
}
