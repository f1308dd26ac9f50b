package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/alecthomas/kong"

	"weir/encoder"
	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/internal/base/backoff"
	"weir/internal/protocol/subscriber"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/node/titles/channels"
)

type checkCmd struct {
	Files []string `arg:"" name:"file" placeholder:"FILE" help:"Config files. After --, the flags of their node may follow them."`
	Kind  string   `enum:"serve,origin,edge,encoder,auto" default:"auto" help:"Kind of the files: serve, origin, edge, encoder (for weir encode) or auto (by their keys; also by the names weir.yaml and encoder.yaml)."`
	Quiet bool     `short:"q" help:"Print only errors and warnings."`

	Inputs bool `help:"Also read the inputs of an origin's channels for a moment, and say what each has."`
	Bucket bool `help:"Also list, write, read and delete a small object in an origin's buckets (store.s3 and backups.s3)."`
	Disks  bool `help:"Check only whether the node's disks can carry a restart: none may hang, and those that it needs have to work."`
	Probe  bool `hidden:"" help:"Take the arguments for directories, and print the condition of each."`

	nodeArgs []string // the flags at the end of Files
}

// Help implements kong's HelpProvider.
func (checkCmd) Help() string {
	return `Reads each file as the node would, with all the key files it names, and prints the config
in effect, with defaults and without secrets. Errors go to standard error, one line each:
FILE:LINE: KEY: what is wrong and what is allowed. If weir origin, edge or encode gets flags
beside its file, give -- and the file, and then those flags.

Exit codes: 0 all files are right (there may be warnings), 1 something is wrong, 2 wrong command line.

Examples:
  weir check -q --inputs /etc/weir/origin.yaml
  weir check -q --bucket /etc/weir/origin.yaml
  weir check /etc/weir/weir.yaml
  weir check -q -- edge.yaml --token-key k1.pub.pem
  weir check -q /etc/weir/weir.yaml && systemctl reload weir`
}

// Run implements the command.
func (c *checkCmd) Run(ctx context.Context, e env) error {
	if c.Probe {
		return printProbes(e, c.Files)
	}
	if i := slices.IndexFunc(c.Files, func(arg string) bool { return strings.HasPrefix(arg, "-") }); i > 0 {
		c.Files, c.nodeArgs = c.Files[:i], c.Files[i:]
	}
	if c.Disks {
		return c.checkDisks()
	}
	bad := false
	for _, file := range c.Files {
		text, warn, err := c.check(file)
		if _, ok := errors.AsType[usageError](err); ok {
			return err
		}
		for _, w := range warn {
			fmt.Fprintf(e.err, "warning: %s\n", w)
		}
		if err != nil {
			fmt.Fprintln(e.err, withAdvice(err))
			bad = true
			continue
		}
		if !c.Quiet {
			fmt.Fprintf(e.out, "# %s: valid\n%s", file, text)
		}
		if c.Kind != kindEncoder && !checkContentKeys(ctx, e, file, c.nodeArgs, c.Quiet) {
			bad = true
		}
		if c.Inputs && !checkInputs(ctx, e, file) {
			bad = true
		}
		if c.Bucket && !checkBuckets(ctx, e, file) {
			bad = true
		}
	}
	if bad {
		return errFound
	}
	return nil
}

// kindEncoder is an origin's config as weir encode reads it.
const kindEncoder = "encoder"

// launchOf returns the node that a file and the flags describe.
func (c *checkCmd) launchOf(file string) (l launch, err error) {
	l = launch{kind: c.Kind, file: file}
	if l.kind == "auto" {
		if l.kind, err = config.Detect(file); err != nil {
			return l, err
		}
	}
	if l.flags, err = nodeFlagsOf(l.kind, c.nodeArgs); err != nil {
		return l, usageError{fmt.Errorf("the flags for %s: %w", file, err)}
	}
	if l.kind == config.KindServe {
		l.flags = append(stateFlag(), l.flags...)
	}
	return l, nil
}

// checkDisks returns why weir restart would refuse the node of some file.
func (c *checkCmd) checkDisks() error {
	for _, file := range c.Files {
		l, err := c.launchOf(file)
		if err != nil {
			return err
		}
		faults, err := l.probeApart()
		if err := cmp.Or(err, faults.Refusal()); err != nil {
			return err
		}
	}
	return nil
}

func (c *checkCmd) check(file string) (effective []byte, warn []string, err error) {
	l, err := c.launchOf(file)
	if err != nil {
		return nil, nil, err
	}
	kind, fs := l.kind, l.flags
	var places config.Problems
	switch kind {
	case config.KindServe:
		var o *config.Serve
		if o, places, err = config.CheckServe(file, fs...); err == nil {
			effective, warn = o.Effective(), slices.Concat(o.Warnings(), bucketWarnings(&o.Origin.Store.S3), nearbyStoreWarnings(o.Origin.Store.Dir).Texts(), backupWarnings(&o.Origin))
		}
	case config.KindOrigin:
		var o *config.Origin
		if o, places, err = config.LoadOrigin(file, fs...); err == nil {
			effective = withSecretID(o.Effective(), o.Subscribers, o, nil)
			// An origin may share its file with encoders, so the keys alone do not tell.
			if c.Kind != "auto" || len(o.Encoder.Origins) == 0 && !o.InFleet() || filepath.Base(file) != kindEncoder+".yaml" {
				err = o.CheckOpen()
				warn = slices.Concat(o.Warnings(), bucketWarnings(&o.Store.S3), nearbyStoreWarnings(o.Store.Dir).Texts(), backupWarnings(o))
				if o.Subscribers.On() && !o.InFleet() && o.RecordsFile() == "" {
					warn = append(warn, "subscribers.secret_file: this origin has nowhere to keep subscribers, and refuses to add any: set store.dir")
				}
			}
		}
	case kindEncoder: // it has none of the listeners that an origin's warnings are about
		var o *config.Origin
		if o, places, err = config.LoadOrigin(file, fs...); err == nil {
			effective = o.Effective()
			if len(o.Encoder.Origins) == 0 && !o.InFleet() {
				err = config.Problems{{File: file, Key: "encoder.origins", Text: "is missing: name the ingest listeners to push to, as in [http://origin1:8081]"}}
			}
		}
	case config.KindEdge:
		var o *config.Edge
		if o, places, err = refuseOpen(config.LoadEdge(file, fs...)); err == nil {
			effective, warn = withSecretID(o.Effective(), o.Subscribers.Subscribers, nil, o), o.Warnings()
			if !o.Closed() && o.Hooks.Authorize == "" && !o.DRM.Public {
				effective = append(effective, "# This edge checks no viewer, so it refuses the keys of encrypted titles (drm.public).\n"...)
			}
		}
	default:
		return nil, nil, errors.New(file + ": no key in it is specific to origins or to edges: give --kind origin or --kind edge, or --kind serve")
	}
	for i := range warn {
		warn[i] = file + ": " + warn[i]
	}
	for _, p := range places {
		warn = append(warn, p.String())
	}
	return effective, warn, err
}

// nodeFlagsOf returns the keys that the arguments of a node's command give.
func nodeFlagsOf(kind string, args []string) (flags, error) {
	if len(args) == 0 || kind == "" {
		return nil, nil
	}
	command := map[string]interface{ all() flags }{config.KindOrigin: new(originCmd), config.KindEdge: new(edgeCmd), kindEncoder: new(encodeCmd)}[kind]
	if command == nil {
		return nil, errors.New("only those of weir origin, edge and encode can be checked")
	}
	if kind == kindEncoder { // it requires this flag, whose value is not used here
		args = append([]string{"--config=-"}, args...)
	}
	_, err := kong.Must(command, kong.NoDefaultHelp()).Parse(args)
	return command.all(), err
}

// withSecretID adds a comment by which operators compare the secret of subscribers on several machines. s is that of an
// origin or of an edge, and the other is nil.
func withSecretID(effective []byte, s config.Subscribers, o *config.Origin, e *config.Edge) []byte {
	if !s.On() {
		return effective
	}
	ledger, err := secrets.OpenLedger(o, e)
	if err != nil {
		effective = fmt.Appendf(effective, "# The following ID is that of the file, whose secret may have been replaced: %v\n", err)
	} else {
		ledger.Subscribers(&s)
	}
	return fmt.Appendf(effective, "# The secret of subscribers has the ID %s, which must be the same on all origins and edges.\n", subscriber.NewKeys(s.Secret).ID())
}

// bucketWarnings says why an origin would not start with this bucket. That is no error here, since the
// origin may have another environment.
func bucketWarnings(c *config.S3) []string {
	if !c.On() {
		return nil
	}
	if _, err := c.NewBucket(nil, nil); err != nil {
		return []string{err.Error()}
	}
	return nil
}

// checkBuckets tries an origin's buckets, and reports whether all works that the origin does with them.
func checkBuckets(ctx context.Context, e env, file string) (ok bool) {
	cfg, _, err := loadOrigin(file)
	if err != nil || !cfg.Store.S3.On() && !cfg.Backups.S3.On() {
		fmt.Fprintf(e.out, "%s: has no store.s3 and no backups.s3, so there is no bucket to try\n", file)
		return true
	}
	ofStore := !cfg.Store.S3.On() || checkStoreBucket(ctx, e, file, &cfg.Store.S3)
	ofBackups := !cfg.Backups.S3.On() || checkBackupBucket(ctx, e, file, &cfg.Backups.S3)
	return ofStore && ofBackups
}

const bucketWorks = "%s: can be listed, written, read and deleted from, with the credentials in %s\n"

func checkStoreBucket(ctx context.Context, e env, file string, c *config.S3) (ok bool) {
	var credentials string
	bucket, err := c.NewBucket(nil, nil)
	if err == nil {
		defer bucket.Close()
		credentials, err = bucket.Check(ctx)
	}
	if err != nil {
		fmt.Fprintf(e.err, "%s: %v\n", file, err)
		return false
	}
	for _, w := range bucket.Warnings().Texts() {
		fmt.Fprintf(e.err, "warning: %s: %s\n", file, w)
	}
	fmt.Fprintf(e.out, bucketWorks, bucket, credentials)
	return true
}

// examineWithin is how long an input may take to deliver a key frame.
const examineWithin = 20 * time.Second

// examinedAtOnce is how many inputs are read at the same time.
const examinedAtOnce = 8

// checkInputs reads the inputs of an origin's channels, and reports whether each can be put on air. It prints a line
// for each that names the key to change.
func checkInputs(ctx context.Context, e env, file string) (ok bool) {
	cfg, _, err := loadOrigin(file)
	if err != nil || !cfg.Encodes() {
		return true // an edge, or one without inputs
	}
	tools, _, err := ffmpeg.Detect(ctx, cfg.Encoder.FFmpeg, "off", cfg.Sandbox())
	if err != nil {
		fmt.Fprintf(e.err, "%s: %v\n", file, err)
		return false
	}
	type result struct {
		key, text string
		err       error
	}
	var results []*result
	var all sync.WaitGroup
	slots := make(chan struct{}, examinedAtOnce)
	for _, name := range slices.Sorted(maps.Keys(cfg.Channels.Named)) {
		entry, _ := cfg.Channels.Entry(name)
		c, err := channels.EncoderChannel(cfg, name, &entry)
		if err != nil {
			results = append(results, &result{key: "channels." + name, err: err})
			continue
		}
		for i, in := range c.Inputs {
			r := &result{key: fmt.Sprintf("channels.%s.input[%d]: %s", name, i, in.String())}
			results = append(results, r)
			if cfg.Encoder.Connections(in.Host()) > 0 { // one at a time, and after the provider has noticed the last close
				r.text, r.err = examine(ctx, tools, &c, in)
				backoff.Sleep(ctx, encoder.HangUp)
				continue
			}
			slots <- struct{}{}
			all.Go(func() {
				r.text, r.err = examine(ctx, tools, &c, in)
				<-slots
			})
		}
	}
	all.Wait()
	ok = true
	for _, r := range results {
		if r.err != nil {
			ok = false
			fmt.Fprintf(e.err, "%s: %s: %v\n", file, r.key, r.err)
		} else {
			fmt.Fprintf(e.out, "%s: %s\n", r.key, r.text)
		}
	}
	return ok
}

// examine says in one line what an input has, and where that does not fit the channel's ladder.
func examine(ctx context.Context, tools *ffmpeg.Tools, c *encoder.Channel, in input.Input) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, examineWithin)
	defer cancel()
	media, plan, err := c.Examine(ctx, tools, in)
	if errors.Is(err, encoder.ErrListens) {
		return err.Error(), nil
	}
	if err != nil {
		return "", err
	}
	return strings.Join(append([]string{media.String()}, plan.Notes...), "; "), nil
}
