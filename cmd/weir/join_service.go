package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"weir/node/config"
	"weir/node/control/membership"
)

// serviceUser is the user that the package's units run as.
const serviceUser = "weir"

// joinService joins with the package's config, and starts its service.
func (c *joinCmd) joinService(ctx context.Context, e env, invitation membership.Invitation) error {
	if os.Geteuid() != 0 {
		return errors.New("only root can start the service: run sudo weir join, or give --foreground to serve as yourself")
	}
	if err := checkNoOtherUnit(ctx); err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "systemctl", "start", "weir-setup.service").CombinedOutput(); err != nil {
		return fmt.Errorf("weir-setup.service has failed (%w): %s", err, strings.TrimSpace(string(out)))
	}
	if err := c.joinAsServiceUser(ctx, e, invitation); err != nil {
		return err
	}
	if err := startService(ctx); err != nil {
		return err
	}
	_, err := fmt.Fprintln(e.out, "It serves now, and after each boot. sudo weir status says whether all is well.")
	return err
}

// joinAsServiceUser has the service's user write the state, since root must not follow the links in that user's directory.
func (c *joinCmd) joinAsServiceUser(ctx context.Context, e env, invitation membership.Invitation) error {
	file := filepath.Join(packageConfigs, config.ServeFile)
	cfg, err := config.OwnServe(file)
	if err != nil {
		return withAdvice(usageError{err})
	}
	as, err := credentialOf(serviceUser)
	if err != nil {
		return err
	}
	if os.Mkdir(cfg.State, 0o750) == nil { // else it exists, or the join says what is wrong
		err = os.Lchown(cfg.State, int(as.Uid), int(as.Gid))
	}
	self, noPath := os.Executable()
	if err := errors.Join(err, noPath); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, self, "join", "-", "--no-start", "--config="+file, "--state="+cfg.State, "--name="+c.Name, "--address="+c.Address,
		"--public-host="+c.PublicHost, "--zone="+c.Zone)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(invitation.Text()), e.out, struct{ io.Writer }{e.err} // pipes, and not root's terminal
	cmd.Dir, cmd.Env = "/", []string{"PATH=" + os.Getenv("PATH")}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: as, Setsid: true}
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	err = cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return exitCode(exit.ExitCode())
	}
	return err
}

func credentialOf(name string) (*syscall.Credential, error) {
	u, err := user.Lookup(name)
	if err != nil {
		return nil, err
	}
	groups, err := u.GroupIds()
	if err != nil {
		return nil, err
	}
	var ids []uint32
	for _, text := range append([]string{u.Uid, u.Gid}, groups...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("user %s: %w", name, err)
		}
		ids = append(ids, uint32(id))
	}
	return &syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}, nil
}
