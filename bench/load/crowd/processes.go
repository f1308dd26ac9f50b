package crowd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// processes are those that were started. The thread that starts them must outlive them: the kernel kills
// them when it ends.
type processes struct {
	mu    sync.Mutex // guards what follows
	all   []*process
	ended bool
}

// A process is a server or a client.
type process struct {
	name string
	cmd  *exec.Cmd
	said tail
	in   io.Writer     // for commands; nil: it reads something else
	out  *json.Decoder // its responses
	pipe *os.File      // through which it does
	done chan struct{} // closed when it has ended
	err  error         // to be read after done: why it ended
}

// start runs a program, or this one again if that is "". Without a text for it to read it can be
// talked to.
func (ps *processes) start(name, program, text string, args ...string) (_ *process, err error) {
	if program == "" {
		if program, err = os.Executable(); err != nil {
			return nil, err
		}
	}
	p := &process{name: name, cmd: exec.Command(program, args...), done: make(chan struct{})}
	p.cmd.Stderr = &p.said
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if text != "" {
		p.cmd.Stdin = strings.NewReader(text)
	} else {
		if p.in, err = p.cmd.StdinPipe(); err != nil {
			return nil, err
		}
		// A pipe of our own: that of exec is closed when the process ends, whatever it still holds.
		r, w, err := os.Pipe()
		if err != nil {
			return nil, err
		}
		defer w.Close()
		p.cmd.Stdout, p.pipe, p.out = w, r, json.NewDecoder(r)
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.ended {
		return nil, errors.New("interrupted")
	}
	if err := p.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	ps.all = append(ps.all, p)
	go func() { p.err = p.cmd.Wait(); close(p.done) }()
	return p, nil
}

// end ends all processes, and waits until they are gone.
func (ps *processes) end() {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.ended = true
	for _, p := range ps.all {
		select {
		case <-p.done: // its number may be another's by now
		default:
			_ = syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
		}
	}
	for _, p := range ps.all {
		<-p.done
		if p.pipe != nil {
			_ = p.pipe.Close()
		}
	}
}

// lost reports whether one has ended.
func (ps *processes) lost() bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return slices.ContainsFunc(ps.all, func(p *process) bool {
		select {
		case <-p.done:
			return true
		default:
			return false
		}
	})
}

// explain adds to an error the output of processes that have ended.
func (ps *processes) explain(err error) error {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range ps.all {
		select {
		case <-p.done:
			err = fmt.Errorf("%w\n%s ended (%v): %s", err, p.name, p.err, p.said.String())
		default:
		}
	}
	return err
}

// tell sends a command to a client, and returns its last response; progress receives all.
func (p *process) tell(word string, progress func(result)) (a result, err error) {
	if _, err = fmt.Fprintln(p.in, word); err != nil {
		return a, fmt.Errorf("%s: %w", p.name, err)
	}
	for {
		a = result{}
		if err = p.out.Decode(&a); err != nil {
			return a, fmt.Errorf("%s says nothing any more: %w", p.name, err)
		}
		progress(a)
		if a.Over {
			return a, nil
		}
	}
}

// tail keeps the end of what is written.
type tail struct {
	mu sync.Mutex
	b  []byte // guarded by mu
}

// Write implements [io.Writer].
func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.b = append(t.b, p...)
	t.b = t.b[max(0, len(t.b)-2000):]
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(string(t.b))
}
