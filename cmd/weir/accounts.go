package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"

	"weir/internal/protocol/api"
)

type operatorsCmd struct {
	List   operatorsListCmd   `cmd:"" default:"withargs" help:"List the operators who have a password."`
	Add    operatorsAddCmd    `cmd:"" help:"Add an operator, who logs in to the page with a name and a password."`
	Set    operatorsSetCmd    `cmd:"" help:"Change an operator's password or rights."`
	Remove operatorsRemoveCmd `cmd:"" help:"Remove an operator, which ends their logins and invitations."`
}

type operatorsListCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *operatorsListCmd) Run(ctx context.Context, e env) error {
	list := func(client *api.Client) (api.OperatorList, error) { return client.Operators(ctx) }
	return callAPI(&c.operatorFlags, e, list, func(all api.OperatorList) error {
		if len(all.Operators) == 0 {
			_, err := fmt.Fprintln(e.out, "No operators. weir operators add NAME adds one.")
			return err
		}
		t := newTable("NAME", "RIGHTS", "PASSWORD SET")
		for _, o := range all.Operators {
			t.line(o.Name, operatorRights(o), o.PasswordSet.UTC().Format(time.DateTime+"Z"))
		}
		return t.print(e.out)
	})
}

func operatorRights(o api.Operator) string {
	if o.ReadOnly {
		return "read-only"
	}
	return "full"
}

type operatorsAddCmd struct {
	Name     string `arg:"" help:"The name with which they log in."`
	ReadOnly bool   `help:"They can change nothing."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (operatorsAddCmd) Help() string {
	return `The command asks for the password, or reads it from standard input. It needs at least 12 characters.

Examples:
  weir operators add ann
  weir operators add support --read-only < password.txt`
}

// Run implements the command.
func (c *operatorsAddCmd) Run(ctx context.Context, e env) error {
	password, err := readNewPassword(e)
	if err != nil {
		return err
	}
	add := func(client *api.Client) (api.Operator, error) {
		return client.AddOperator(ctx, api.OperatorRequest{Name: c.Name, Password: password, ReadOnly: c.ReadOnly})
	}
	return callAPI(&c.operatorFlags, e, add, func(o api.Operator) error {
		_, err := fmt.Fprintf(e.out, "Operator %s can log in to the page, with %s rights.\n", o.Name, operatorRights(o))
		return err
	})
}

type operatorsSetCmd struct {
	Name     string `arg:"" help:"The operator."`
	Password bool   `help:"Ask for a new password, or read it from standard input. It ends their logins."`
	ReadOnly *bool  `negatable:"" help:"Whether they can change nothing."`

	operatorFlags `embed:""`
}

// Run implements the command.
func (c *operatorsSetCmd) Run(ctx context.Context, e env) error {
	if !c.Password && c.ReadOnly == nil {
		return usageError{errors.New("say what to change: --password, --read-only or --no-read-only")}
	}
	change := api.OperatorChange{ReadOnly: c.ReadOnly}
	report := "Operator %s has %s rights.\n"
	if c.Password {
		password, err := readNewPassword(e)
		if err != nil {
			return err
		}
		change.Password = &password
		report = "Operator %s has a new password and %s rights, and is logged out.\n"
	}
	set := func(client *api.Client) (api.Operator, error) { return client.ChangeOperator(ctx, c.Name, change) }
	return callAPI(&c.operatorFlags, e, set, func(o api.Operator) error {
		_, err := fmt.Fprintf(e.out, report+"%s", o.Name, operatorRights(o), issuedLine(o))
		return err
	})
}

type operatorsRemoveCmd struct {
	Name string `arg:"" help:"The operator."`
	Yes  bool   `short:"y" help:"Confirm: required on a terminal."`

	operatorFlags `embed:""`
}

// Run implements the command.
func (c *operatorsRemoveCmd) Run(ctx context.Context, e env) error {
	if err := confirm(e, c.Yes, "this deletes the password of operator "+c.Name); err != nil {
		return err
	}
	remove := func(client *api.Client) (api.Operator, error) { return client.RemoveOperator(ctx, c.Name) }
	return callAPI(&c.operatorFlags, e, remove, func(o api.Operator) error {
		_, err := fmt.Fprintf(e.out, "Operator %s is removed and logged out.\n%s", o.Name, issuedLine(o))
		return err
	})
}

// issuedLine says what is left of an operator whose password or rights have ended; "": nothing is.
func issuedLine(o api.Operator) string {
	if o.Issued == nil || o.Issued.Text == "" {
		return ""
	}
	return o.Issued.Text + "\n"
}

// readNewPassword takes a password from standard input. No flag takes one, because all users can read a command line.
func readNewPassword(e env) (string, error) {
	if in, ok := e.in.(*os.File); ok && atTerminal(e) {
		return askNewPassword(in, exact(e.err))
	}
	text, err := io.ReadAll(io.LimitReader(e.in, 4<<10))
	if err != nil {
		return "", fmt.Errorf("read the password from standard input: %w", err)
	}
	if len(text) == 0 {
		return "", usageError{errors.New("standard input has no password: run this on a terminal, or add < FILE")}
	}
	return secretText(text)
}

// askNewPassword asks twice, without an echo. In raw mode Ctrl-C is an error and no signal, so the echo is always restored.
func askNewPassword(in *os.File, out io.Writer) (_ string, err error) {
	before, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return "", fmt.Errorf("turn the terminal's echo off: %w", err)
	}
	defer func() { err = errors.Join(err, term.Restore(int(in.Fd()), before)) }()
	terminal := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{in, out}, "")
	var typed [2]string
	for i, prompt := range []string{"New password: ", "Repeat it: "} {
		if typed[i], err = terminal.ReadPassword(prompt); err != nil {
			return "", fmt.Errorf("no password was entered: %w", err)
		}
	}
	if typed[0] != typed[1] {
		return "", usageError{errors.New("the two passwords differ, so nothing was changed")}
	}
	return typed[0], nil
}
