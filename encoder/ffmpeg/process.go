// Package ffmpeg runs FFmpeg and detects its capabilities.
//
// It promises that a process ends when the caller kills it or closes its pipes, and when weir ends, however that
// happens, that it runs in a [Sandbox], and that secrets are masked in its log.
package ffmpeg

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"

	"weir/internal/base/redact"
)

// Options configures a process.
type Options struct {
	Program string
	Args    []string    // every user of the machine can read them, so secrets belong in Scripts or Env
	Scripts []string    // texts that FFmpeg reads from the pipes after Pipes
	Streams []io.Reader // are copied into the pipes after those, until the process ends
	Env     []string    // is added to the little that it gets of weir's environment
	Sandbox Sandbox
	Access  Access
	Input   bool     // the caller writes to Process.In, which FFmpeg reads as pipe:0
	Stdin   *os.File // without Input: a file that FFmpeg opens as [Stdin], so that it never sees its name
	Nice    int      // its niceness, if that is more than weir's own
	Pipes   int      // further pipes that FFmpeg writes to, as pipe:3 and on
	Secrets []string // are masked wherever they appear in the process's log, as is the most of each URL
	Limits  *Limits  // of processor and memory; nil: none
	Usual   []string // parts of warnings that this source always gives: Process.Said leaves them out
	// Line gets each line of the log, to parse it. It must not show them: they are not masked, since a short secret may
	// also be a codec's name or a number.
	Line func(Line)
}

// A Line is a line of FFmpeg's log.
type Line struct {
	Level string // info, warning, error, fatal
	Text  string
}

// kept is how many lines of warnings and errors are kept.
const kept = 20

// A Process is a running FFmpeg. The caller of Start reads Out and Pipes to their ends, or closes them, and calls Wait.
type Process struct {
	In    *os.File // nil without Options.Input
	Out   *os.File // pipe:1
	Pipes []*os.File

	cmd     *exec.Cmd
	secrets redact.Secrets
	sandbox Sandbox
	usual   []string
	ended   chan struct{}
	err     error // of its end, set before ended is closed
	killed  error // why the kernel killed it, as err is

	mu       sync.Mutex
	messages []Line // without lines that differ only in their numbers
}

// Start starts a process.
func Start(o Options) (*Process, error) {
	p := &Process{cmd: exec.Command(o.Program, o.Args...), sandbox: o.Sandbox, usual: o.Usual, secrets: o.Secrets, ended: make(chan struct{})}
	p.cmd.Env = append(environment(), o.Env...)
	var theirs []*os.File // ends of pipes that the process has
	fail := func(err error) (*Process, error) {
		for _, f := range append(theirs, p.files()...) {
			_ = f.Close()
		}
		return nil, fmt.Errorf("starting %s: %w", o.Program, err)
	}
	pipe := func(reads bool) (ours, their *os.File, err error) {
		r, w, err := os.Pipe()
		if err != nil {
			return nil, nil, err
		}
		if reads {
			r, w = w, r
		}
		theirs = append(theirs, w)
		return r, w, nil
	}
	var err error
	if o.Input {
		var their *os.File
		if p.In, their, err = pipe(true); err != nil {
			return fail(err)
		}
		p.cmd.Stdin = their
		grow(their)
	} else if o.Stdin != nil {
		p.cmd.Stdin = o.Stdin
	}
	out, their, err := pipe(false)
	if err != nil {
		return fail(err)
	}
	p.Out, p.cmd.Stdout = out, their
	grow(out)
	for range o.Pipes {
		ours, their, err := pipe(false)
		if err != nil {
			return fail(err)
		}
		p.Pipes, p.cmd.ExtraFiles = append(p.Pipes, ours), append(p.cmd.ExtraFiles, their)
	}
	var sources []io.Reader
	for _, script := range o.Scripts {
		sources = append(sources, strings.NewReader(script))
	}
	for _, source := range append(sources, o.Streams...) {
		ours, their, err := pipe(true)
		if err != nil {
			return fail(err)
		}
		p.cmd.ExtraFiles = append(p.cmd.ExtraFiles, their)
		go func() {
			_, _ = io.Copy(ours, source) // it fails if the process has ended, which says why
			_ = ours.Close()
		}()
	}
	errs, their, err := pipe(false)
	if err != nil {
		return fail(err)
	}
	p.cmd.Stderr = their
	release, err := o.Limits.apply(p.cmd, o.Nice)
	if err != nil {
		_ = errs.Close()
		return fail(err)
	}
	untie, err := o.Sandbox.spawn(p.cmd, o.Access)
	if err != nil {
		_ = release()
		_ = errs.Close()
		return fail(err)
	}
	if o.Nice > 0 { // of the group, which is all its threads. It fails if the process has ended, or is nicer already.
		_ = syscall.Setpriority(syscall.PRIO_PGRP, p.PID(), o.Nice)
	}
	for _, f := range theirs {
		_ = f.Close()
	}
	go func() {
		p.readLog(errs, o.Line)
		_ = errs.Close()
		p.err = p.cmd.Wait()
		untie()
		p.killed = release()
		close(p.ended)
	}()
	return p, nil
}

func (p *Process) files() []*os.File {
	return slices.DeleteFunc(append([]*os.File{p.In, p.Out}, p.Pipes...), func(f *os.File) bool { return f == nil })
}

// readLog reads FFmpeg's log, in the format of -loglevel level+info, to its end.
func (p *Process) readLog(r io.Reader, line func(Line)) {
	lines := bufio.NewReaderSize(r, 8<<10)
	for {
		text, err := lines.ReadSlice('\n')
		if l, ok := parseLine(mask(string(text), p.secrets, errors.Is(err, bufio.ErrBufferFull))); ok {
			p.keep(l)
		}
		if l, ok := parseLine(string(text)); ok && line != nil {
			line(l)
		}
		for errors.Is(err, bufio.ErrBufferFull) { // the rest of a line too long to mean anything
			_, err = lines.ReadSlice('\n')
		}
		if err != nil {
			return
		}
	}
}

// parseLine reads "[mp4 @ 0x55d1] [error] text".
func parseLine(s string) (l Line, ok bool) {
	s = strings.TrimSpace(s)
	if _, reason, found := strings.Cut(s, "REJECT reported from HS processing: "); found { // as libsrt writes it
		reason, _, _ = strings.Cut(reason, " - ")
		return Line{"error", refused + reason}, true
	}
	for _, level := range []string{"info", "warning", "error", "fatal", "panic", "verbose"} {
		if before, after, found := strings.Cut(s, "["+level+"]"); found && (before == "" || strings.HasPrefix(before, "[")) {
			after = strings.TrimPrefix(after, " ")
			if after == "" {
				return l, false
			}
			if from, _, ok := strings.Cut(strings.Trim(before, "[] "), " @ "); ok {
				after = from + ": " + after
			}
			return Line{level, after}, true
		}
	}
	return Line{"info", s}, s != ""
}

// keep remembers warnings and errors; info is kept only where it may say why FFmpeg ends.
func (p *Process) keep(l Line) {
	means := func(s string) bool { return strings.Contains(l.Text, s) }
	if l.Level == "info" && !strings.Contains(l.Text, "rror") || slices.ContainsFunc(harmless, means) || slices.ContainsFunc(p.usual, means) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	shape := withoutNumbers(l.Text)
	p.messages = slices.DeleteFunc(p.messages, func(o Line) bool { return withoutNumbers(o.Text) == shape })
	if len(p.messages) == kept {
		p.messages = slices.Delete(p.messages, 0, 1)
	}
	p.messages = append(p.messages, l)
}

// harmless lists warnings that FFmpeg logs for healthy sources, or that operators cannot act on.
var harmless = []string{"Last message repeated", "Timestamps are unset in a packet", "codec frame size is not set", "Thread message queue blocking",
	"invalid concatenated file detected", "Too many bits",
	// These come of the way in which Scripts name an input. The last ones repeat its secrets, in a form that is not masked.
	"Unused options for", "guessed channel layout is 'mono'", "EOF timestamp not reliable", "Failed to avformat_open_input", "filter 'amovie'",
	"amovie=filename"}

func withoutNumbers(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, s)
}

// Messages returns the last warnings and errors of the process.
func (p *Process) Messages() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	out := make([]string, len(p.messages))
	for i, l := range p.messages {
		out[i] = l.Text
	}
	return out
}

// Program returns the path of the program.
func (p *Process) Program() string { return p.cmd.Path }

// PID returns its process ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Ended is closed when the process has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Wait waits for the end of the process. Its error has the last thing that FFmpeg said, or that the kernel
// killed it because memory was short.
func (p *Process) Wait() error {
	<-p.ended
	for _, f := range p.files() {
		_ = f.Close()
	}
	if p.err == nil {
		return nil
	}
	if p.killed != nil {
		return fmt.Errorf("FFmpeg %w", p.killed)
	}
	if status, ok := p.cmd.ProcessState.Sys().(syscall.WaitStatus); ok && (status.Signaled() || status.ExitStatus() == caughtSignal) { // the log does not explain a signal
		return fmt.Errorf("FFmpeg: %w", p.err)
	}
	if said := p.Messages(); len(said) > 0 {
		why := mostSpecific(said)
		return cmp.Or(findUnfit(said), fmt.Errorf("FFmpeg: %s%s", why, p.sandbox.advice(why)))
	}
	return fmt.Errorf("FFmpeg: %w", p.err)
}

// caughtSignal is the exit code of an FFmpeg that SIGTERM or SIGINT has stopped.
const caughtSignal = 255

const refused = "srt: the other side refuses: "

// mostSpecific picks the line that best explains a failure: FFmpeg's last lines are generic.
func mostSpecific(said []string) string {
	if slices.Contains(said, "mp4: dimensions not set") {
		return "the source announces video, but sent no key frame"
	}
	for _, line := range said {
		if format, _, ok := strings.Cut(line, ": Format not on whitelist"); ok {
			return "the file's format is " + format + ", and weir takes only single media files: a playlist has to be named .m3u8, .mpd or .ffconcat, and args: reads any format"
		}
	}
	// Status 461 is no cause, since FFmpeg tries another transport then.
	if i := slices.IndexFunc(said, func(line string) bool {
		return strings.Contains(line, "Nonmatching transport") || strings.Contains(line, "SETUP failed") && !strings.Contains(line, "461")
	}); i >= 0 {
		return said[i]
	}
	const unknown = "Input/output error"
	for i := len(said) - 1; i >= 0 && strings.HasSuffix(said[len(said)-1], unknown); i-- {
		switch line := said[i]; {
		case strings.Contains(line, "Failed to resolve hostname"), strings.HasPrefix(line, refused), strings.HasPrefix(line, "tls: ") && strings.Contains(line, "certificate"):
			return line
		case strings.HasPrefix(line, "srt: Connection to ") && (i == 0 || !strings.HasPrefix(said[i-1], refused)):
			return strings.TrimSuffix(line, unknown) + "no response (is the port right, and does a firewall let UDP through?)"
		}
	}
	for i := len(said) - 1; i >= 0; i-- {
		if !slices.ContainsFunc(general, func(s string) bool { return strings.Contains(said[i], s) }) {
			return said[i]
		}
	}
	return said[len(said)-1]
}

var general = []string{"Conversion failed", "Error opening output file", "Error initializing output stream", "Error writing trailer", "Error closing file",
	"Exiting normally", "Error while opening encoder", "Could not write header", "Could not open encoder",
	"frames left in the queue", "Error opening input file ", "Error : ", "Error splitting the argument list", "Task finished with error", "Terminating thread",
	"Nothing was written", "Error sending frames", "Error initializing complex filters", "To ignore this, add",
	"Impossible to open"}

// Kill ends the process at once.
func (p *Process) Kill() { _ = signalGroup(p.cmd.Process, syscall.SIGKILL) }

// signalGroup reaches a process that spawn started and its children: where the program is a script, FFmpeg is one.
func signalGroup(p *os.Process, s syscall.Signal) error {
	if err := p.Signal(syscall.Signal(0)); err != nil { // its ID may be that of another one by now
		return err
	}
	return syscall.Kill(-p.Pid, s)
}
