// Command weir is an HLS origin and an edge cache: it takes live channels and
// videos, and serves them to any number of viewers.
//
// Exit codes: 0 when all went well, 1 when something failed or a check found
// something wrong, 2 when the command line or a node's configuration is wrong
// and nothing was started.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/alecthomas/kong"

	"weir/internal/protocol/secret"
	"weir/node/config"
)

// version is set by the linker: -X main.version=v1.2.3. Without it the version
// is what the build recorded of the repository.
var version string

func main() {
	os.Exit(run(untilSignal(), env{in: os.Stdin, out: os.Stdout, err: os.Stderr}, os.Args[1:]))
}

// env is what a command may use of the process it runs in.
type env struct {
	in       io.Reader
	out, err io.Writer
}

// The exit codes.
const (
	exitOK     = 0
	exitFail   = 1
	exitUsage  = 2
	exitLeft   = 3 // the machine has left its service
	exitNobody = 4 // a trace has named nobody
)

// usageError is an error of the command line or configuration: nothing was started.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// exitCode is the error of a command that has printed itself what went wrong.
type exitCode int

func (c exitCode) Error() string { return fmt.Sprintf("exit code %d", int(c)) }

// errFound is returned by a check that has found something wrong and printed it.
var errFound error = exitCode(exitFail)

// run runs one command and returns its exit code.
func run(ctx context.Context, e env, args []string) (code int) {
	out := &answer{to: e.out}
	e.out, e.err = escaper{out}, escaper{e.err}
	type exit int // kong ends the process after --help; here it ends the call
	defer func() {
		if r := recover(); r != nil {
			c, ok := r.(exit)
			if !ok {
				panic(r)
			}
			code = int(c)
		}
	}()
	args, err := withSecrets(e, usual(args))
	if err != nil {
		return verdict(e.err, err)
	}
	k, err := commandLine(
		kong.Writers(e.out, e.err),
		kong.Exit(func(c int) { panic(exit(c)) }),
		kong.Bind(e),
		kong.BindTo(ctx, (*context.Context)(nil)),
	).Parse(args)
	if lost := out.after(nil); lost != nil { // of --help
		return verdict(e.err, lost)
	}
	if err != nil {
		hint := "weir --help"
		var pe *kong.ParseError
		if errors.As(err, &pe) && pe.Context != nil && pe.Context.Selected() != nil {
			hint = pe.Context.Selected().FullPath() + " --help"
		}
		text := strings.Replace(err.Error(), "unexpected argument ", "unknown command ", 1)
		if hint != "weir --help" { // after a command it is an argument
			text = err.Error()
		}
		fmt.Fprintf(e.err, "weir: %s\nTry: %s\n", text, hint)
		return exitUsage
	}
	if err := checkChannelArgument(k); err != nil {
		return verdict(e.err, err)
	}
	return verdict(e.err, out.after(k.Run()))
}

// commandLine returns a parser of weir's command line, for one use.
func commandLine(more ...kong.Option) *kong.Kong {
	return kong.Must(new(commands), append(more,
		kong.Name("weir"),
		kong.Vars{"secrets": strings.Join(secret.Names(), ", ")},
		durationsWithDays(),
		kong.Description(description),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, WrapUpperBound: 100, NoExpandSubcommands: true}),
	)...)
}

// verdict prints err, and returns the exit code.
func verdict(to io.Writer, err error) int {
	var code exitCode
	var usage usageError
	var problems config.Problems
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &code):
		return int(code)
	case errors.As(err, &problems):
		count := "1 error"
		if len(problems) != 1 {
			count = fmt.Sprint(len(problems), " errors")
		}
		fmt.Fprintf(to, "%v\nweir: nothing was started: %s\n", err, count)
		return exitUsage
	case errors.As(err, &usage):
		fmt.Fprintf(to, "weir: %v\n", err)
		return exitUsage
	}
	fmt.Fprintf(to, "weir: %v\n", err)
	return exitFail
}

// usual translates what people type on the command line of any program: help, --version.
func usual(args []string) []string {
	switch {
	case len(args) == 0:
		return []string{"--help"}
	case args[0] == "help":
		return append(slices.Clone(args[1:]), "--help")
	case args[0] == "--version" || args[0] == "-V":
		return []string{"version"}
	}
	return args
}

// description is the beginning of weir --help.
const description = `A self-hosted streaming server. It takes live channels from OBS, cameras and other servers, and videos from
files, and serves them as HLS and DASH to browsers and IPTV apps, from one machine or from many.

Start here. weir serve needs no config, and prints a link to the page where you add your first channel:

  weir serve

weir demo shows a cluster with sample channels. Origins and edges also run as separate processes, each
command in a terminal of its own. The channel plays a few seconds after FFmpeg starts:

  weir origin --listen 127.0.0.1:8080
  weir edge --listen 127.0.0.1:8090 --origin http://127.0.0.1:8080
  ffmpeg -re -f lavfi -i testsrc2 -c:v libx264 -preset veryfast -g 50 -f hls -hls_time 2 \
    -method PUT http://127.0.0.1:8081/ingest/test/index.m3u8
  ffplay http://127.0.0.1:8090/live/test/index.m3u8

When something is wrong:

  weir status                                     is all well, and if not, what is wrong?
  weir doctor                                     is this machine set up for many viewers?
  weir doctor --channel final --viewers 500k      can the service carry this audience?
  weir check /etc/weir/weir.yaml                  is the config right, and what does it say?
  curl -s localhost:9180/-/ready                  does it serve? (weir edge: 9190)
  weir cluster status                             which edges are alive, and do they agree?
  weir channel list                               what does the origin publish?
  weir purge url /live/news/720p/index.m3u8       edges cached something wrong: remove it everywhere
  weir viewers --watch                            how many watch, and do their players stall?
  weir sessions list --channel /live/news         who watches?
  weir token verify --config weir.yaml TOKEN      why is a viewer refused?
  weir report --from yesterday                    who watched, how well, and what did it cost?
  weir bench viewers URL                          do viewers stall, and are the playlists right?
  weir bench viewers news --count 2000            which limit would so many subscribers meet first?`

// commands are all of weir, as kong reads them.
type commands struct {
	Serve     serveCmd       `cmd:"" help:"Run weir on one machine: an origin, an edge, the operator's page and the player."`
	Start     startCmd       `cmd:"" help:"Start the service of the package, now and at each boot, and print a link to its page."`
	Restart   restartCmd     `cmd:"" help:"Restart the nodes of this machine with the binary that is installed, and refuse no connection."`
	Status    statusCmd      `cmd:"" help:"Show on one screen whether all is well."`
	Alerts    alertsCmd      `cmd:"" help:"Test the mail addresses and webhooks to which problems are sent."`
	Invite    inviteCmd      `cmd:"" help:"Make an invitation with which another machine joins as an edge, an origin or an encoder."`
	Join      joinCmd        `cmd:"" help:"Take an invitation, and serve on this machine."`
	Members   machinesCmd    `cmd:"" name:"machines" help:"List the machines that have joined."`
	Leave     leaveCmd       `cmd:"" help:"Drain a machine, and remove it from the service."`
	Demo      demoCmd        `cmd:"" help:"Run the whole system on this machine: an origin, edges, a live channel, a player page."`
	Encode    encodeCmd      `cmd:"" help:"Run an encoder, which has FFmpeg encode channels and pushes them to origins."`
	Origin    originCmd      `cmd:"" help:"Run an origin, which takes streams from encoders and serves them to edges."`
	Edge      edgeCmd        `cmd:"" help:"Run an edge, which serves viewers and requests each object once from other edges or origins."`
	Channel   channelCmd     `cmd:"" help:"Add, import, list, start, stop and remove channels, switch encoders, mark ad breaks."`
	Source    sourceCmd      `cmd:"" help:"Add, list, refresh and remove partners' lists: files, URLs and Xtream logins."`
	Fleet     fleetCmd       `cmd:"" help:"Show the origins and encoder machines that share a database, drain one."`
	Cluster   clusterCmd     `cmd:"" help:"Show the edges of a cluster and which owns what, drain an edge."`
	CDN       cdnCmd         `cmd:"" name:"cdn" help:"Add, list and check the CDNs that send segments in the edges' place."`
	Session   sessionCmd     `cmd:"" name:"sessions" help:"List and end viewers' sessions on the edges of a cluster."`
	Block     blocksCmd      `cmd:"" name:"blocks" help:"Block addresses and networks on all edges for a time, list and lift blocks."`
	Report    reportCmd      `cmd:"" help:"Report who watched in a past period, an event or a programme, how well, and at what cost."`
	Viewers   audienceCmd    `cmd:"" help:"Show how many watch on all edges of a cluster and how well, or the totals of each day."`
	VOD       vodCmd         `cmd:"" name:"vod" help:"Add videos, and cut finished programmes out of channels."`
	Catalog   catalogCmd     `cmd:"" help:"Show and change the titles and programmes that apps receive."`
	Sched     scheduleCmd    `cmd:"" name:"schedule" help:"Make, change and remove channels that air videos around the clock."`
	Encrypt   encryptionCmd  `cmd:"" name:"encryption" help:"Encrypt channels and videos, and list those that are."`
	Setting   settingsCmd    `cmd:"" name:"settings" help:"Show and change the settings that hold for all nodes."`
	Rights    rightsCmd      `cmd:"" help:"Limit channels, videos and packages to countries, or make titles free to all."`
	Store     storeCmd       `cmd:"" help:"Adopt an origin's store that is foreign or restored, move it into a database, settle conflicts."`
	Publish   publisherCmd   `cmd:"" name:"publisher" help:"Make, list and withdraw the keys with which encoders push."`
	Secret    secretCmd      `cmd:"" help:"Replace the secrets of links, subscribers, content keys, origins and the cluster."`
	Subs      subscribersCmd `cmd:"" name:"subscribers" help:"Add, list, renew, suspend, import and export subscribers."`
	Package   packagesCmd    `cmd:"" name:"packages" help:"Make and change the packages of channels and videos that subscribers have."`
	Trace     traceCmd       `cmd:"" help:"Name the account that a capture or a restream of a marked channel comes from."`
	TVApp     tvAppCmd       `cmd:"" name:"tv-app" help:"Write your app for the televisions of LG and Samsung."`
	Purge     purgeCmd       `cmd:"" help:"Remove objects from the caches of all edges of a cluster."`
	Check     checkCmd       `cmd:"" help:"Check config files and print the effective config."`
	Backup    backupCmd      `cmd:"" help:"Copy the store of an origin, which may be running, into a directory."`
	Snapshots snapshotsCmd   `cmd:"" help:"List an origin's snapshots, make one, or undo a mistake from one while weir runs."`
	Restore   restoreCmd     `cmd:"" help:"Verify a backup, and restore an origin's store from it."`
	Promote   promoteCmd     `cmd:"" help:"Make a copy production that was restored for a trial."`
	Doctor    doctorCmd      `cmd:"" help:"Find what on this machine or in the service will hurt with many viewers, and say how to fix it."`
	Login     loginCmd       `cmd:"" help:"Print a link that opens the operator's page, logged in."`
	Staff     operatorsCmd   `cmd:"" name:"operators" help:"Add, list and remove the operators who log in to the page with a password."`
	Token     tokenCmd       `cmd:"" help:"Make, check and revoke viewers' tokens, and make keys."`
	Bench     benchCmd       `cmd:"" help:"Load tests with simulated viewers and idle connections."`
	Version   versionCmd     `cmd:"" help:"Print the version."`

	Man        manCmd        `cmd:"" help:"Write the man pages."`
	Completion completionCmd `cmd:"" help:"Print a script that completes weir's commands and flags in bash, zsh or fish."`
	Complete   completeCmd   `cmd:"" name:"__complete" hidden:"" passthrough:""`
}

// An answer is the output of a command. It remembers whether writing it failed: a command whose token
// goes to a full disk, or whose output goes to a closed pipe, must not exit with 0.
type answer struct {
	to     io.Writer
	failed atomic.Pointer[error] // by the first write that did
}

// Write implements [io.Writer].
func (a *answer) Write(p []byte) (int, error) {
	n, err := a.to.Write(p)
	if err != nil {
		a.failed.CompareAndSwap(nil, &err)
	}
	return n, err
}

// after returns the error of a command that returned err: its own, or that its output could not be written.
func (a *answer) after(err error) error {
	failed := a.failed.Load()
	if failed == nil || err != nil && !errors.Is(err, *failed) {
		return err
	}
	return fmt.Errorf("the output could not be written: %w", *failed)
}

// screen returns what is below w, for output that is shown and not kept: failing to write it is no error.
func screen(w io.Writer) io.Writer {
	if a, ok := w.(*answer); ok {
		return a.to
	}
	return w
}
