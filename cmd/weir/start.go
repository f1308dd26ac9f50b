package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"weir/internal/protocol/api"
	"weir/node/config"
)

type startCmd struct{}

// Help implements kong's HelpProvider.
func (startCmd) Help() string {
	return `Runs systemctl enable --now weir, and prints a link that opens the operator's page, logged in. The service
is weir serve with /etc/weir/weir.yaml. If it runs already, you only get a new link.

Examples:
  sudo weir start`
}

// Run implements the command.
func (startCmd) Run(ctx context.Context, e env) error {
	if !hasSystemd() {
		return errors.New("systemd does not run here, so there is no service to start: run weir serve")
	}
	if os.Geteuid() != 0 {
		return errors.New("only root can start the service: run sudo weir start, or weir serve as yourself")
	}
	if !hasService(ctx) {
		return errors.New("weir.service is not installed: install weir's package, or run weir serve")
	}
	if err := checkNoOtherUnit(ctx); err != nil {
		return err
	}
	if err := startService(ctx); err != nil {
		return err
	}
	here := thisMachine()
	here.getenv, here.state = func(string) string { return "" }, "" // the service, whichever node the environment names
	o, err := here.target(config.KindOrigin, "", "")
	if err != nil {
		return err
	}
	client, err := api.New(o)
	if err != nil {
		return err
	}
	code, err := client.LoginCode(ctx)
	if err != nil {
		return fmt.Errorf("the service runs, but made no login link: %w", err)
	}
	_, err = fmt.Fprint(e.out, strings.Replace(greeting(code), "weir login", "sudo weir login", 1))
	return err
}

// hasSystemd reports whether systemd runs, as sd_booted(3) does.
func hasSystemd() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

func systemctlSucceeds(ctx context.Context, args ...string) bool {
	return exec.CommandContext(ctx, "systemctl", args...).Run() == nil
}

// hasService reports whether the package's service can be started.
func hasService(ctx context.Context) bool {
	return hasSystemd() && systemctlSucceeds(ctx, "cat", "weir.service")
}

// checkNoOtherUnit returns an error for a unit that systemd would stop for weir.service, without a word.
func checkNoOtherUnit(ctx context.Context) error {
	for _, unit := range []string{"weir-origin", "weir-edge", "weir-encoder"} {
		if systemctlSucceeds(ctx, "is-active", unit) || systemctlSucceeds(ctx, "is-enabled", unit) {
			return fmt.Errorf("this machine runs %s, which weir.service would stop. To replace it, first run: sudo systemctl disable --now %[1]s", unit)
		}
	}
	return nil
}

// startService starts weir.service, now and at each boot, and returns when it is ready.
func startService(ctx context.Context) error {
	out, err := exec.CommandContext(ctx, "systemctl", "enable", "--now", "--quiet", "weir.service").CombinedOutput()
	if err == nil {
		return nil
	}
	log, _ := exec.CommandContext(ctx, "journalctl", "--unit=weir.service", "--lines=10", "--output=cat", "--no-pager").Output() // it may have none
	return fmt.Errorf("the service did not start (%w): %s\nIts log ends with:\n%s\nCorrect /etc/weir/%s, and run sudo weir start again",
		err, strings.TrimSpace(string(out)), strings.TrimSpace(string(log)), config.ServeFile)
}
