package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"

	"weir/internal/format/textfile"
)

// fromInput stands for a line of standard input, as an argument or behind its first =. Arguments show in ps and in the
// shell's history, and URLs often have passwords.
const fromInput = "@-"

// withSecrets returns the arguments with a line of standard input for each fromInput.
func withSecrets(e env, args []string) ([]string, error) {
	if slices.Contains(args, "__complete") { // the shell runs it while the line is typed
		return args, nil
	}
	args = slices.Clone(args)
	for i, arg := range args {
		_, value, _ := strings.Cut(arg, "=")
		if arg != fromInput && value != fromInput {
			continue
		}
		line, err := readSecretLine(e)
		if err != nil {
			return nil, fmt.Errorf("read the value for %s: %w", fromInput, err)
		}
		line = strings.TrimSpace(line)
		if line == "" {
			return nil, errors.New("standard input has no line for " + fromInput + ": run this on a terminal, or add < FILE")
		}
		args[i] = strings.TrimSuffix(arg, fromInput) + line
	}
	return args, nil
}

// secretText decodes a password or a key from standard input. It refuses other encodings than Unicode: a guess could
// change the secret, and JSON would replace its bytes.
func secretText(input []byte) (string, error) {
	text := textfile.UTF8(input)
	if !utf8.Valid(text) || bytes.IndexByte(text, 0) >= 0 { // UTF-16 without a byte order mark has zeros
		return "", usageError{errors.New("standard input is not UTF-8: save the file as UTF-8")}
	}
	return string(text), nil
}

// readSecretLine reads one line and no more, on a terminal without an echo.
func readSecretLine(e env) (line string, err error) {
	in, isFile := e.in.(*os.File)
	if !isFile || !term.IsTerminal(int(in.Fd())) {
		lines := bufio.NewScanner(bytewise{e.in})
		lines.Scan()
		if err := lines.Err(); err != nil {
			return "", err
		}
		return secretText(lines.Bytes())
	}
	before, err := term.MakeRaw(int(in.Fd())) // so Ctrl-C is an error and no signal, and the echo is always restored
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, term.Restore(int(in.Fd()), before)) }()
	return term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{in, exact(e.err)}, "").ReadPassword("Paste the value for " + fromInput + ", which is not shown: ")
}

// bytewise keeps a buffer from taking what follows a line.
type bytewise struct{ io.Reader }

func (b bytewise) Read(p []byte) (int, error) { return b.Reader.Read(p[:min(1, len(p))]) }
