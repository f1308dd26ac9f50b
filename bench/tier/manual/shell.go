package manual

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// A Shell is one bash, with -e and pipefail. Its variables, functions and directory last from block to block.
type Shell struct {
	// Processes are the commands that were left running, in the order of their start.
	Processes []*Process

	m       *Machine
	in      io.Writer
	answers *os.File
	lines   *bufio.Reader // of answers
	endless []string
}

func (m *Machine) newShell(argv ...string) *Shell {
	m.Helper()
	answers, w, err := os.Pipe()
	m.Must(err)
	defer w.Close()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdout = w
	in, err := cmd.StdinPipe()
	m.Must(err)
	m.Must(cmd.Start())
	s := &Shell{m: m, in: in, answers: answers, lines: bufio.NewReader(answers)}
	_, err = s.ask("set -e -o pipefail; echo")
	m.Must(err)
	return s
}

// ask has the shell run a line that prints one line, and returns that.
func (s *Shell) ask(line string) (string, error) {
	if _, err := fmt.Fprintln(s.in, line); err != nil {
		return "", err
	}
	if err := s.answers.SetReadDeadline(time.Now().Add(Patience)); err != nil {
		return "", err
	}
	answer, err := s.lines.ReadString('\n')
	switch {
	case errors.Is(err, io.EOF):
		err = errors.New("it failed")
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("it has not ended after %s (see Shell.Endless)", Patience)
	}
	return strings.TrimSpace(answer), err
}

var (
	nodeCommand = regexp.MustCompile(`^\s*(sudo (-u \S+ )?)?weir (serve|join|origin|edge|encode)\b`)
	liveCommand = regexp.MustCompile(`^\s*(weir demo|ffmpeg\b(?s:.*) -(re|listen)\s)`)
	ownEnd      = regexp.MustCompile(`(?m)(^|[^&])&\s*(#.*)?$|--help|--duration`)
)

// Endless has [Shell.Run] leave commands running that have one of these pieces in them.
func (s *Shell) Endless(pieces ...string) { s.endless = append(s.endless, pieces...) }

// Run types a block command by command, and returns their standard output. The test ends if one fails.
//
// Commands that never end are left running, as in another terminal: weir serve, origin, edge, encode and demo,
// ffmpeg with -re or -listen, and those named to [Shell.Endless]. Each is added to Processes.
func (s *Shell) Run(b Block) (out string) {
	s.m.Helper()
	all, err := commands(b.Text)
	if err != nil {
		s.m.Fatalf("%s: %v", b, err)
	}
	for _, c := range all {
		named := slices.ContainsFunc(s.endless, func(piece string) bool { return strings.Contains(c, piece) })
		if named || (nodeCommand.MatchString(c) || liveCommand.MatchString(c)) && !ownEnd.MatchString(c) {
			s.Start(c)
		} else {
			out += s.Sh(c)
		}
	}
	s.m.credit(b)
	return out
}

// commands splits a script where bash, in a terminal, would begin to run what was typed.
func commands(script string) (all []string, err error) {
	command := ""
	for line := range strings.Lines(script) {
		if text := strings.TrimSpace(line); command == "" && (text == "" || text[0] == '#') {
			continue
		}
		command += line
		if strings.HasSuffix(line, "\\\n") {
			err = errors.New("the last line ends in a backslash")
		} else if err = syntax(command, "bash", "-n"); err == nil {
			all, command = append(all, command), ""
		}
	}
	return all, err
}

// syntax has a program read text, and returns its complaint.
func syntax(text string, argv ...string) error {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
		return errors.Join(err, errors.New(string(out)))
	}
	return nil
}

// Sh runs the test's own commands, and returns their standard output. The test ends if one fails.
func (s *Shell) Sh(script string) string {
	s.m.Helper()
	out, errs := s.m.scratch(""), s.m.scratch("")
	if _, err := s.ask(fmt.Sprintf("source %s >>%s 2>>%s </dev/null; echo", s.m.scratch(script), out, errs)); err != nil {
		s.m.Fatalf("%s\n%v:\n%s%s", strings.TrimSpace(script), err, s.m.read(out), s.m.read(errs))
	}
	return s.m.read(out)
}

// Try runs commands that may fail, in a subshell. It returns their output, errors included, and the last exit code.
func (s *Shell) Try(script string) (out string, code int) {
	s.m.Helper()
	file := s.m.scratch("")
	answer, err := s.ask(fmt.Sprintf("(source %s) >>%s 2>&1 </dev/null && echo 0 || echo $?", s.m.scratch(script), file))
	if err == nil {
		code, err = strconv.Atoi(answer)
	}
	if err != nil {
		s.m.Fatalf("%s\n%v:\n%s", script, err, s.m.read(file))
	}
	return s.m.read(file), code
}

func (m *Machine) read(name string) string {
	p, err := os.ReadFile(name)
	m.Must(err)
	return string(p)
}

// A Process is a command that was left running. The test fails if it ends with an error by itself.
type Process struct {
	PID int // of the program itself, if the command is a single one

	m                  *Machine
	command, log, exit string // the last two are files
	stopped            bool
}

var serving = regexp.MustCompile(`(?m)\bready"?[ ,]+"?node\b`)

// Start leaves a command running. If it is a node of weir, Start waits until that listens.
func (s *Shell) Start(command string) *Process {
	m := s.m
	m.Helper()
	p := &Process{m: m, command: strings.TrimSpace(command), log: m.scratch(""), exit: m.scratch("")}
	script := command
	if nodeCommand.MatchString(command) || liveCommand.MatchString(command) {
		script = "exec " + command
	}
	// With -m the command has a process group of its own, and does not ignore SIGINT.
	answer, err := s.ask(fmt.Sprintf("(set -m +e; (set -e +m; source %s) >>%s 2>&1 </dev/null & echo $!; wait $!; echo $? >%s) &", m.scratch(script), p.log, p.exit))
	m.Must(err)
	p.PID, err = strconv.Atoi(answer)
	m.Must(err)
	s.Processes = append(s.Processes, p)
	m.Cleanup(func() {
		if code, ended := p.Ended(); ended && code != 0 && !p.stopped {
			m.Errorf("exit code %d: %s", code, p.command)
		}
		if log := p.Log(); m.Failed() {
			m.Logf("---- %s\n%s", p.command, log[max(0, len(log)-2500):])
		}
	})
	if nodeCommand.MatchString(command) {
		m.Eventually(p.command, func() error {
			if _, ended := p.Ended(); ended {
				m.Fatalf("it has ended: %s", p.command)
			}
			if !serving.MatchString(p.Log()) {
				return errors.New("it has not logged its start")
			}
			return nil
		})
	}
	return p
}

// Log returns what the process has printed so far, errors included.
func (p *Process) Log() string { return p.m.read(p.log) }

// Ended returns the exit code, if the process has ended.
func (p *Process) Ended() (code int, ended bool) {
	code, err := strconv.Atoi(strings.TrimSpace(p.m.read(p.exit)))
	return code, err == nil
}

// Wait waits until the process has ended, and returns its exit code.
func (p *Process) Wait() (code int) {
	p.m.Helper()
	p.stopped = true
	p.m.Eventually("the end of "+p.command, func() error {
		var ended bool
		code, ended = p.Ended()
		if !ended {
			return errors.New("it runs")
		}
		return nil
	})
	return code
}

// Stop sends a signal to the process and its children, and waits as [Process.Wait] does.
func (p *Process) Stop(signal syscall.Signal) int {
	p.m.Helper()
	if err := syscall.Kill(-p.PID, signal); err != nil {
		p.m.Fatalf("%s had ended already: %v", p.command, err)
	}
	return p.Wait()
}
