package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/mattn/go-isatty"

	"weir/internal/protocol/api"
)

// confirm is insist for what a script may do without --yes.
func confirm(e env, yes bool, what string) error { return insist(e, yes || !atTerminal(e), what) }

// insist returns an error unless something that cannot be undone is confirmed by --yes, or by an answer on the terminal.
func insist(e env, yes bool, what string) error {
	what += ", which cannot be undone"
	if yes || agrees(e, what) {
		return nil
	}
	return usageError{errors.New(what + ": confirm with --yes")}
}

// agrees asks whether to go on. It reports false if no one can see the question or answer it.
func agrees(e env, what string) bool {
	screen, ok := exact(e.err).(*os.File)
	if !ok || !isatty.IsTerminal(screen.Fd()) || !atTerminal(e) {
		return false
	}
	fmt.Fprintf(screen, "weir: %s. Go on? [y/N] ", printable(what))
	answer, err := bufio.NewReader(e.in).ReadString('\n')
	return err == nil && slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer)))
}

// confirming makes a change that may delete catch-up, cost more or shut out several accounts. If the node refuses it for
// that, it asks, and repeats the change.
func confirming[A any](e env, client *api.Client, yes bool, change func(*api.Client) (A, error)) (A, error) {
	a, err := change(client.Confirming(yes))
	var what string
	switch reasonOf(err) {
	case api.ReasonDeletesMedia:
		what = api.LossOf(err).Warning()
	case api.ReasonCostsMore:
		what = string(api.CostOf(err))
	case api.ReasonShutsOutSeveral:
		what = string(api.LockoutOf(err))
	default:
		return a, err
	}
	if !agrees(e, what) {
		return a, err
	}
	return change(client.Confirming(true))
}
