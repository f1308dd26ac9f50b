package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"weir/node/config"
	"weir/node/system/localauth"
	"weir/node/system/machine"
)

type restartCmd struct {
	Admin string        `placeholder:"URL" help:"The admin listener of one node on this machine (default: $$WEIR_ADMIN, else all nodes that run here)."`
	Wait  time.Duration `default:"1m" placeholder:"DURATION" help:"How long to wait for each node (default 1m)."`
	Force bool          `help:"Restart also if a disk of the node hangs, has failed or is read-only. Its ports may then stay closed until the disk works again."`
}

// Help implements kong's HelpProvider.
func (restartCmd) Help() string {
	return `The node first checks its disks, and the binary at its path checks the config. If either fails, the node runs
on as it is. Otherwise that binary takes over the node's process and its ports, in which new connections wait
for it. It works with or without systemd, for root and for the node's own user.

Exit codes: 0 all nodes serve again, 1 one was not restarted, or did not start.

Examples:
  sudo weir restart
  weir restart --admin http://127.0.0.1:9191`
}

// restartedReply begins the reply of a node that serves again. Its version follows, and perhaps further
// lines. Any other reply is an error.
const restartedReply = "restarted: "

// runsOnReply begins the reply of a node whose disks or new binary have failed their check.
const runsOnReply = "it runs on as it is, because"

// crashLines is how much of a crash is shown. Its cause comes first.
const crashLines = 30

// Run implements the command.
func (c *restartCmd) Run(ctx context.Context, e env) error {
	urls, err := c.nodes()
	if err != nil {
		return err
	}
	found := false
	for _, url := range urls {
		conn, err := localauth.RequestRestart(url, c.Force, machine.UserListens)
		if err != nil {
			return fmt.Errorf("the node at %s: %w", url, err)
		}
		if conn == nil {
			continue
		}
		found = true
		reply, err := c.await(ctx, conn)
		if err != nil {
			return fmt.Errorf("the node at %s: %w", url, err)
		}
		lines := strings.Split(reply, "\n")
		fmt.Fprintf(e.out, "The node at %s serves again, with weir %s.\n", url, printable(lines[0]))
		for _, line := range lines[1:] {
			fmt.Fprintln(e.out, printable(line))
		}
	}
	if !found {
		return fmt.Errorf("no node that can restart in place runs on this machine at %s: name its admin listener by --admin. "+
			"Stop and start a node of release 1.1 instead", strings.Join(urls, " or "))
	}
	return nil
}

// nodes returns the admin listeners at which nodes may run, those of origins first.
func (c *restartCmd) nodes() (urls []string, _ error) {
	for _, kind := range []string{config.KindOrigin, kindEncoder, config.KindEdge} {
		o, err := thisMachine().locate(kind, c.Admin)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(urls, o.url) {
			urls = append(urls, o.url)
		}
	}
	return urls, nil
}

// await reads the reply to a restart, and returns what follows restartedReply.
func (c *restartCmd) await(ctx context.Context, conn net.Conn) (string, error) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	_ = conn.SetDeadline(time.Now().Add(c.Wait))
	text, err := io.ReadAll(io.LimitReader(conn, 2*maxReply))
	reply := strings.TrimSpace(string(text))
	rest, ok := strings.CutPrefix(reply, restartedReply)
	switch {
	case ok:
		return rest, nil
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return "", fmt.Errorf("it does not serve yet after %v (--wait): its log says what it waits for", c.Wait)
	case strings.Contains(reply, "\ngoroutine ") && !strings.HasPrefix(reply, runsOnReply):
		lines := strings.Split(reply, "\n")
		return "", fmt.Errorf("its new process has crashed, and its ports are closed:\n%s", strings.Join(lines[:min(len(lines), crashLines)], "\n"))
	}
	return "", errors.New(cmp.Or(reply, "its process has ended, and its ports are closed: its log may say why"))
}
