package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"time"

	"github.com/alecthomas/kong"

	"weir/cmd/weir/internal/usage"
)

// The commands in this file describe weir itself.

type manCmd struct {
	Dir string `required:"" placeholder:"DIR" help:"Directory for the pages. It is made if it is missing."`
}

// Help implements kong's HelpProvider.
func (manCmd) Help() string {
	return `Writes weir.1 and a page for each command, such as weir-token-sign.1. The same binary always writes
the same bytes. The pages carry the date of SOURCE_DATE_EPOCH, if that is set.

Examples:
  weir man --dir /usr/local/share/man/man1`
}

// Run implements the command.
func (c *manCmd) Run(k *kong.Context) error {
	m := usage.Manual{Version: buildVersion(), Summary: "HLS origin and edge cache", More: []usage.Section{
		{Title: "EXIT STATUS", Text: "0 when all went well, 1 when something failed or a check found something wrong, " +
			"2 when the command line or a node's config is wrong and nothing was started."},
		{Title: "FILES", Text: "The services of the package read these configs:\n\n" +
			"  /etc/weir/weir.yaml      weir\n  /etc/weir/origin.yaml    weir-origin\n  /etc/weir/edge.yaml      weir-edge\n  /etc/weir/encoder.yaml   weir-encoder\n\n" +
			"The manual is in /usr/share/doc/weir/docs. The samples in /usr/share/doc/weir/deploy explain every key."},
	}}
	if epoch := os.Getenv("SOURCE_DATE_EPOCH"); epoch != "" {
		seconds, err := strconv.ParseInt(epoch, 10, 64)
		if err != nil {
			return usageError{fmt.Errorf("SOURCE_DATE_EPOCH: %q is not a number of seconds since 1970", epoch)}
		}
		m.Date = time.Unix(seconds, 0)
	}
	if err := os.MkdirAll(c.Dir, 0o755); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	for _, p := range m.Pages(k.Model) {
		if err := os.WriteFile(filepath.Join(c.Dir, p.Name), []byte(p.Text), 0o644); err != nil {
			return fmt.Errorf("--dir: %w", err)
		}
	}
	return nil
}

type completionCmd struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"bash, zsh or fish."`
}

// Help implements kong's HelpProvider.
func (completionCmd) Help() string {
	return `The package installs all three scripts. Without it, save the script where the shell looks for it, and
start a new shell.

Examples:
  weir completion bash > /etc/bash_completion.d/weir
  weir completion zsh > /usr/local/share/zsh/site-functions/_weir
  weir completion fish > ~/.config/fish/completions/weir.fish`
}

// Run implements the command.
func (c *completionCmd) Run(e env) error {
	script, err := usage.Script(c.Shell)
	if err != nil {
		return err
	}
	_, err = e.out.Write(script)
	return err
}

// completeCmd is what the completion scripts call.
type completeCmd struct {
	Words []string `arg:"" optional:""`
}

// Run implements the command.
func (c *completeCmd) Run(e env, k *kong.Context) error {
	_, err := fmt.Fprint(e.out, usage.Complete(k.Model, c.Words))
	return err
}

type versionCmd struct{}

// Run implements the command.
func (versionCmd) Run(e env) error {
	fmt.Fprintf(e.out, "weir %s (%s, %s/%s)\n", buildVersion(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
	return nil
}

// buildVersion returns the version that the linker set, or else what the build recorded.
func buildVersion() string {
	if version != "" {
		return version
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	revision, modified := "", ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value[:min(12, len(s.Value))]
		case s.Key == "vcs.modified" && s.Value == "true":
			modified = "+changes"
		}
	}
	if v := info.Main.Version; v != "" && v != "(devel)" {
		return v
	}
	if revision == "" {
		return "devel"
	}
	return "devel-" + revision + modified
}
