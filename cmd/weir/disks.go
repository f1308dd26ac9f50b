package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/problem"
	"weir/internal/storage/disk"
	"weir/internal/transport/fdstore"
	"weir/node/config"
	"weir/node/system/disks"
	"weir/node/system/localauth"
	"weir/node/system/logqueue"
	"weir/node/system/machine"
)

// A launch says which node a command line runs.
type launch struct {
	kind, file string
	flags      flags
	args       []string // that start the same node again
}

// outline reads what a process needs to probe the node's disks. If the config is wrong, there are none to probe, and
// its load says why. The config's own disk may hang too.
func (l launch) outline(turn disk.Turn) (config.Outline, disks.Faults) {
	o, err := disk.Within(context.Background(), turn, 2*disks.Patience, func() (config.Outline, error) {
		if info, err := os.Stat(l.file); err == nil && !info.Mode().IsRegular() { // a pipe can be read only once
			return config.ReadOutline(l.kind, "", l.flags...)
		}
		return config.ReadOutline(l.kind, l.file, l.flags...)
	})
	if errors.Is(err, disk.ErrHangs) {
		return config.Outline{}, disks.Faults{{Dir: config.Dir{Key: "--config", Path: l.file}, Result: disks.Result{Condition: disk.Hanging}}}
	} else if err != nil {
		return config.Outline{}, nil
	}
	return o, nil
}

// probeApart has a child process probe the node's disks. A command that did so itself could not exit while one hangs.
func (l launch) probeApart() (disks.Faults, error) {
	o, faults := l.outline(nil)
	if len(o.Dirs) == 0 {
		return faults, nil
	}
	results, err := probeInChild(disks.Paths(o.Dirs))
	if err != nil {
		return nil, fmt.Errorf("probe the node's disks: %w", err)
	}
	return disks.Judge(o.Dirs, results), nil
}

func probeInChild(paths []string) (results []disks.Result, _ error) {
	cmd := exec.Command("/proc/self/exe", append([]string{"check", "--probe", "--"}, paths...)...)
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	err = json.NewDecoder(out).Decode(&results)
	if err == nil && len(results) != len(paths) {
		err = io.ErrUnexpectedEOF
	}
	if slices.ContainsFunc(results, func(r disks.Result) bool { return r.Condition == disk.Hanging }) {
		return results, err // the child ends when the disk lets it
	}
	return results, errors.Join(err, cmd.Wait())
}

// printProbes is the child of probeInChild.
func printProbes(e env, paths []string) error {
	return json.NewEncoder(e.out).Encode(disks.NewMonitor(disk.Private()).Probe(paths))
}

// probeAgain is how long a process that waits for a disk pauses between its probes.
const probeAgain = time.Second

// awaitDisks returns true when a node can start, or false if ctx is done before. Meanwhile the ports are closed, so that
// clients go elsewhere. It notes which directories the node has to do without.
func (p *process) awaitDisks(ctx context.Context) (bool, error) {
	var said string
	defer p.waitsFor.Store(nil)
	for {
		o, faults := p.launch.outline(p.readingConfig)
		p.follow(o)
		faults = append(faults, p.disks.Glance(o.Dirs)...)
		blocking := faults.Blocking()
		if len(blocking) == 0 {
			blocking = p.stillMissing(o.Dirs)
		}
		if len(blocking) == 0 {
			p.failed.Store(nil)
			p.leaveOut(faults.LeftOut())
			if said != "" {
				p.logApart(func(log *slog.Logger) { log.Info("starting: the disk works again") })
			}
			return true, nil
		}
		// The unit's sandbox is the likely cause, and systemctl start should say so. systemd tries again by itself.
		if blocking.Worst() == disk.ReadOnly && fdstore.Supervised() && p.isFirst {
			return false, withReadOnlyAdvice(blocking)
		}
		if now := blocking.String(); now != said {
			said = now
			p.waitsFor.Store(&now)
			p.closePorts(blocking)
			p.noteFailed(blocking)
		}
		if !backoff.Sleep(ctx, probeAgain) {
			return false, nil
		}
	}
}

// noteFailed remembers directories with files whose disks have failed. An operator may unmount those at any moment,
// also while the node before is still stopping.
func (p *process) noteFailed(blocking disks.Faults) {
	if len(blocking) > 0 && p.failed.Load() == nil && !p.disks.AreEmpty(blocking) {
		p.failed.Store(&blocking)
	}
}

// stillMissing returns those of them that are empty mount points now.
func (p *process) stillMissing(dirs []config.Dir) disks.Faults {
	if failed := p.failed.Load(); failed != nil {
		return p.disks.StillMissing(*failed, dirs)
	}
	return nil
}

// withReadOnlyAdvice returns faults as an error, with what to do if a directory is read-only for this process alone.
func withReadOnlyAdvice(faults disks.Faults) error {
	err := errors.New(faults.String())
	if first := faults[0]; first.Condition == disk.ReadOnly {
		for _, line := range machine.Advice(errors.New(first.Cause), first.Path) {
			err = fmt.Errorf("%w: %s", err, line)
		}
	}
	return err
}

// leaveOut has the next node do without some directories.
func (p *process) leaveOut(faults disks.Faults) {
	p.leftOut = slices.DeleteFunc(slices.Clone(p.tooFull), func(f disks.Fault) bool { return faults.Has(f.Key) })
	p.leftOut = append(p.leftOut, faults...)
	if len(p.leftOut) > 0 {
		p.logApart(func(log *slog.Logger) {
			log.Error("starting: the node does without a directory until its next restart", "error", p.leftOut.String())
		})
	}
}

// flags returns those of the next node.
func (p *process) flags() flags { return slices.Concat(p.launch.flags, p.leftOut.Flags()) }

// closePorts makes all ports refuse connections, and tells the log, systemd and a weir restart that waits why.
func (p *process) closePorts(why disks.Faults) {
	var err error
	if sockets := p.sockets.Load(); sockets != nil {
		err = sockets.Refuse()
	}
	err = errors.Join(err, p.store.Strip())
	p.reply(fmt.Sprintf("its ports are closed, because %s. It starts by itself when the disk works again", why))
	_ = fdstore.Notify("STATUS=The ports are closed, because " + why.String()) // tellSystemd logs that systemd is deaf
	p.logApart(func(log *slog.Logger) {
		log.Error("the node cannot start, and its ports are closed: it starts by itself when the disk works again", "error", withReadOnlyAdvice(why))
		if err != nil {
			log.Error("connections may hang in a port that cannot be closed", "error", err)
		}
	})
}

// logApart writes to the log of a process that may have no node.
func (p *process) logApart(write func(*slog.Logger)) {
	format := lineFormat(p.outline.Load().Log, nil)
	_ = serving(p.env, logqueue.Options{}, func(lines *logqueue.Writer) error { // its options are valid
		write(slog.New(format(lines)))
		return nil
	})
}

// errDiskFailed ends a start in whose middle a disk has failed.
var errDiskFailed = errors.New("a disk has failed while the node was starting")

// watchDisks probes the node's disks until ctx is done. If one fails while connections wait in the ports, it closes
// those, and gives up a start that is under way.
func (p *process) watchDisks(ctx context.Context, giveUp context.CancelCauseFunc) {
	leftOut, closed := p.leftOut, false
	p.disks.Watch(ctx, p.dirs(), func(faults disks.Faults) {
		defer p.noteFailed(faults.Blocking())
		fatal, phase := faults.Blocking(), p.phase.Load()
		if len(fatal) == 0 && phase == nodeStarts {
			fatal = slices.DeleteFunc(faults.Hanging(), func(f disks.Fault) bool { return leftOut.Has(f.Key) })
		}
		if len(fatal) == 0 || phase == nodeServes || closed {
			return
		}
		closed = true
		if phase == nodeStarts {
			giveUp(errDiskFailed)
		}
		p.waitsFor.Store(new(fatal.String()))
		p.closePorts(fatal)
	})
}

// mayStartAfter reports whether a start has failed for a reason that awaitDisks deals with.
func (p *process) mayStartAfter() bool {
	faults := p.disks.Check(p.dirs())
	more := slices.DeleteFunc(faults.Optional(), func(f disks.Fault) bool { return p.leftOut.Has(f.Key) })
	p.tooFull = append(p.tooFull, more...)
	return len(faults.Blocking())+len(more) > 0
}

func (p *process) dirs() []config.Dir { return p.outline.Load().Dirs }

// diskWarnings returns a function for the status of the next node.
func (p *process) diskWarnings() func() problem.List {
	dirs, leftOut := p.dirs(), p.leftOut
	return func() problem.List { return p.disks.Last(dirs).Warnings(leftOut) }
}

// diskHangs returns an error while a disk hangs that the node needs.
func (p *process) diskHangs() error {
	if hanging := p.disks.Last(p.dirs()).Blocking().Hanging(); len(hanging) > 0 {
		return errors.New(hanging.String())
	}
	return nil
}

// isStuck reports whether this process waits for some disk, so that no other binary can take its place.
func (p *process) isStuck() bool {
	if len(p.disks.Last(p.dirs()).Hanging()) > 0 {
		return machine.IsStuck(100 * time.Millisecond)
	}
	return machine.IsStuck(disks.Patience)
}

// diskRefusal returns why the disks cannot carry a restart, or nil.
func (p *process) diskRefusal() error {
	faults := p.disks.Check(p.dirs())
	p.noteFailed(faults.Blocking())
	if err := cmp.Or(faults.Refusal(), p.stillMissing(p.dirs()).Refusal()); err != nil {
		return err
	}
	if machine.IsStuck(disks.SyncPatience) { // the node serves meanwhile
		return errors.New("a disk hangs that the node uses, such as that of its log, its backups or its library, " +
			"and no new binary can take the node's place before that is repaired")
	}
	return nil
}

// follow takes in the outline of the config, and lets commands ask this process what they cannot read from its disk.
func (p *process) follow(o config.Outline) {
	p.outline.Store(&o)
	subject := o.State
	if subject == "" && o.Admin != "" {
		subject = config.LocalURL(o.Admin)
	}
	if subject == p.subject {
		return
	}
	p.withdrawNotice()
	if subject == "" {
		return
	}
	// Another process has that directory or port, which the start reports.
	if stop, err := localauth.Post(subject, p.notice); err == nil {
		p.subject, p.stopNotice = subject, stop
	}
}

func (p *process) withdrawNotice() {
	if p.stopNotice != nil {
		p.stopNotice()
	}
	p.subject, p.stopNotice = "", nil
}

func (p *process) notice() localauth.Notice {
	n := localauth.Notice{URL: config.LocalURL(p.outline.Load().Admin)}
	if announced := p.announced.Load(); announced != nil {
		n = *announced
	}
	if fault := p.waitsFor.Load(); fault != nil {
		n.Fault, n.Waits = *fault, true
	} else {
		n.Fault = p.disks.Last(p.dirs()).Blocking().String()
	}
	return n
}

// envForce tells a binary that checks a config for a restart that the operator overrules the disks.
const envForce = "WEIR_RESTART_FORCED"

// checkOnly returns why this binary could not take the place of a node that runs.
func (l launch) checkOnly(check func(flags) error) error {
	faults, err := l.probeApart()
	if err != nil {
		return err
	}
	if err := faults.Refusal(); err != nil && os.Getenv(envForce) == "" {
		return err
	}
	return withAdvice(check(slices.Concat(l.flags, faults.LeftOut().Flags())))
}
