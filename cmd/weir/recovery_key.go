package main

import (
	"context"
	"fmt"
	"strings"

	"weir/internal/protocol/api"
	"weir/origin/backup"
)

type recoveryKeyCmd struct {
	Show    recoveryShowCmd    `cmd:"" help:"Print the recovery key, until you have confirmed that you have stored it."`
	New     recoveryNewCmd     `cmd:"" help:"Print a new recovery key, which takes over when you confirm it."`
	Confirm recoveryConfirmCmd `cmd:"" help:"Confirm that you have stored a recovery key, and have all copies encrypted to it."`
}

type recoveryShowCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *recoveryShowCmd) Run(ctx context.Context, e env) error {
	return printRecoveryKey(ctx, e, &c.operatorFlags, api.RecoveryKeyRequest{})
}

type recoveryNewCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *recoveryNewCmd) Run(ctx context.Context, e env) error {
	return printRecoveryKey(ctx, e, &c.operatorFlags, api.RecoveryKeyRequest{New: true})
}

func printRecoveryKey(ctx context.Context, e env, f *operatorFlags, req api.RecoveryKeyRequest) error {
	show := func(client *api.Client) (api.RecoveryKey, error) { return client.ShowRecoveryKey(ctx, req) }
	return callAPI(f, e, show, func(key api.RecoveryKey) error {
		_, err := fmt.Fprint(e.out, key.File)
		fmt.Fprintf(e.err, "Store this key off this machine, and then run: weir snapshots key confirm %s\n", printable(key.Public))
		return err
	})
}

type recoveryConfirmCmd struct {
	Key string `arg:"" placeholder:"FILE" help:"The file in which you have stored the key, or its public key (age1...)."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (recoveryConfirmCmd) Help() string {
	return `It sends only the public key, so it also takes a key that you have made with age-keygen. All origins of a pair or
a fleet then encrypt their copies to that key, and write the copies again that they have made before. weir does not
keep the secret half, and cannot show it again.

Examples:
  weir snapshots key show > recovery.key
  weir snapshots key confirm recovery.key`
}

// Run implements the command.
func (c *recoveryConfirmCmd) Run(ctx context.Context, e env) error {
	public, err := c.public()
	if err != nil {
		return usageError{err}
	}
	confirm := func(client *api.Client) (api.Recovery, error) {
		return client.ConfirmRecoveryKey(ctx, api.RecoveryConfirmation{Public: string(public)})
	}
	return callAPI(&c.operatorFlags, e, confirm, func(r api.Recovery) error {
		_, err := fmt.Fprintln(e.out, aboutRecovery(r))
		return err
	})
}

func (c *recoveryConfirmCmd) public() (backup.PublicKey, error) {
	if public, err := backup.ParsePublicKey(c.Key); err == nil || strings.HasPrefix(c.Key, "AGE-SECRET-KEY-") {
		return public, err
	}
	key, err := backup.ReadRecoveryKey(c.Key)
	if err != nil {
		return "", err
	}
	return key.Public(), nil
}

func aboutRecovery(r api.Recovery) string {
	switch {
	case !r.Encrypt:
		return "Copies are not encrypted (backups.encrypt)."
	case r.ID == "":
		return "Copies are encrypted to a recovery key that you have yet to store (weir snapshots key show)."
	}
	return "Copies are encrypted to the recovery key " + printable(r.ID) + "."
}
