package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/alecthomas/kong"
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/problem"
	"weir/node"
	"weir/node/config"
	"weir/node/system/listen"
	"weir/node/system/logqueue"
	"weir/node/system/machine"
	"weir/node/system/resources"
)

// configured is what all configs have.
type configured interface {
	LogConfig() config.Log
	MemoryConfig() (key string, size config.Size)
	Derived() []config.Derived
}

// runAlone runs the one node of a process.
func runAlone[C config.Origin | config.Edge, P interface {
	*C
	configured
}](ctx context.Context, e env, l launch, f processFlags, load func(flags) (*C, config.Problems, error), warnings func(*C) []string, start func(node.Options[C]) (*node.Node, error)) error {
	check := func(fs flags) error {
		_, _, err := load(fs)
		return err
	}
	return f.inProcess(ctx, e, l, check, func(ctx context.Context, p *process) (bool, error) {
		fs := p.flags()
		return false, runNode[C, P](ctx, p, func() (*C, config.Problems, error) { return load(fs) }, warnings, start)
	})
}

// runNode loads a config, and runs the node it describes until ctx is done. It logs errors itself, and what warnings
// finds in a config that is right.
func runNode[C config.Origin | config.Edge | config.Serve, P interface {
	*C
	configured
}](ctx context.Context, p *process, load func() (*C, config.Problems, error), warnings func(*C) []string, start func(node.Options[C]) (*node.Node, error)) error {
	cfg, places, err := load()
	if err != nil {
		return serving(p.env, logqueue.Options{}, func(*logqueue.Writer) error { return p.noteFailure(withAdvice(usageError{err})) })
	}
	reg := prometheus.NewRegistry()
	return serving(p.env, nodeLog(P(cfg).LogConfig(), reg), func(lines *logqueue.Writer) (failure error) {
		defer func() { _ = p.noteFailure(failure) }()
		log, level := newLogger(lines, P(cfg).LogConfig())
		warn(log, warnings(cfg), places)
		key, size := P(cfg).MemoryConfig()
		if err := resources.Tune(log, key, size); err != nil {
			return usageError{err}
		}
		for _, d := range P(cfg).Derived() {
			log.Info("default: "+d.Key+" follows "+d.From, "value", d.Value.String())
		}
		sockets, ofDisks, ofLog := listen.Inherit(p.store, log), p.diskWarnings(), logWarnings(lines)
		p.sockets.Store(sockets)
		n, err := start(node.Options[C]{
			Config: cfg, Log: log, Level: level, Version: buildVersion(), Registry: reg, Store: p.store, Sockets: sockets,
			DiskHangs: p.diskHangs,
			Warnings:  func() problem.List { return append(ofDisks(), ofLog()...) },
			Reread: func() (*C, error) {
				next, places, err := load()
				if err == nil {
					warn(log, warnings(next), places)
				}
				return next, err
			},
		})
		if err != nil {
			sockets.CloseUnclaimed()
			return withAdvice(err, ownDirs(cfg)...)
		}
		if context.Cause(ctx) == errDiskFailed { // its ports are closed
			return n.Close()
		}
		defer examineFFmpeg(ctx, log, cfg)()
		defer reloadOnHangup(n)()
		return withAdvice(p.run(ctx, log, n), ownDirs(cfg)...)
	})
}

// withAdvice returns err with a line more for each port or file in it that the system refused, which says what to do.
func withAdvice(err error, own ...string) error {
	if err == nil {
		return nil
	}
	for _, line := range machine.Advice(err, own...) {
		err = fmt.Errorf("%w\nweir: %s", err, line)
	}
	return err
}

// ownDirs returns the directories that only the node of cfg writes to.
func ownDirs(cfg any) []string {
	switch c := cfg.(type) {
	case *config.Origin:
		return []string{c.Store.Dir, c.TLS.ACME.Dir}
	case *config.Edge:
		return []string{c.Cache.Disk.Dir, c.Cluster.StateDir, c.Viewers.Dir, c.TLS.ACME.Dir}
	case *config.Serve:
		return slices.Concat(ownDirs(&c.Origin), ownDirs(&c.Edge), []string{c.State})
	}
	return nil
}

func warn(log *slog.Logger, warnings []string, places config.Problems) {
	for _, w := range warnings {
		log.Warn(w)
	}
	for _, p := range places {
		log.Warn(p.String())
	}
}

// reloadOnHangup reloads n at each SIGHUP, until stop is called. The node logs
// the result.
func reloadOnHangup(n *node.Node) (stop func()) {
	hup := make(chan os.Signal, 1)
	signal.Notify(hup, syscall.SIGHUP)
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-hup:
				_, _ = n.Reload()
			case <-end:
				return
			}
		}
	}()
	return func() {
		signal.Stop(hup)
		close(end)
		select {
		case <-ended:
		case <-time.After(time.Second): // a reload that hangs on a disk does not delay the exit
		}
	}
}

// nodeFlags are common to origin and edge.
type nodeFlags struct {
	processFlags `embed:""`

	Config     string `short:"c" placeholder:"FILE" help:"Config file. Flags override it. The samples in /usr/share/doc/weir/deploy (in a clone: deploy/) explain every key."`
	Listen     string `placeholder:"ADDR" help:"Address that streams are served on, host:port (default: origin :8080, edge :8090)."`
	Public     bool   `help:"Let everybody watch. Without this or keys, the node must listen on 127.0.0.1."`
	TLSListen  string `placeholder:"ADDR" help:"The same over TLS (HTTP/2 and HTTP/1.1): needs --tls-cert and --tls-key. With --listen none it is the only one."`
	TLSCert    string `placeholder:"FILE" help:"PEM file with the certificate and its intermediates."`
	TLSKey     string `placeholder:"FILE" help:"PEM file with the certificate's key."`
	Memory     string `placeholder:"SIZE" help:"Memory for media, as in 8GiB (default: a third of the machine's or the container's)."`
	Admin      string `placeholder:"ADDR" help:"Address for metrics, health, reload and API (default on 127.0.0.1: origin 9180, edge 9190). Any other needs --admin-token."`
	AdminToken string `placeholder:"FILE" help:"File with the token that requests which change something must send: weir channel, cluster, purge, POST /-/reload."`
	LogLevel   string `placeholder:"LEVEL" complete:"debug,info,warn,error" help:"debug, info, warn or error (default info)."`
	LogFormat  string `placeholder:"FORMAT" complete:"text,json" help:"text or json (default text)."`
}

func (f *nodeFlags) flags() flags {
	var fs flags
	if f.Public {
		fs = fs.add("--public", "public", "true")
	}
	return fs.
		add("--listen", "listen", f.Listen).
		add("--tls-listen", "tls.listen", f.TLSListen).
		add("--tls-cert", "tls.cert_file", f.TLSCert).
		add("--tls-key", "tls.key_file", f.TLSKey).
		add("--admin", "admin.listen", f.Admin).
		add("--admin-token", "admin.token_file", f.AdminToken).
		add("--log-level", "log.level", f.LogLevel).
		add("--log-format", "log.format", f.LogFormat)
}

// refuseOpen passes on what a load returns, and refuses a config that serves everybody without saying so.
func refuseOpen[C interface{ CheckOpen() error }](cfg C, places config.Problems, err error) (C, config.Problems, error) {
	if err == nil {
		err = cfg.CheckOpen()
	}
	return cfg, places, err
}

// flags are the config keys that are given on the command line.
type flags []config.Flag

// add adds a key that the flag name gives. No values, or an empty one, mean that
// the flag was not given.
func (fs flags) add(name, key string, values ...string) flags {
	if len(values) == 0 || values[0] == "" {
		return fs
	}
	return append(fs, config.Flag{Name: name, Key: key, Values: values})
}

type originCmd struct {
	nodeFlags  `embed:""`
	Ingest     string `placeholder:"ADDR" help:"Address that encoders push to (default :8081; without --publish-key only from this machine)."`
	PublishKey string `placeholder:"FILE" help:"Publishers, one NAME SECRET CHANNELS a line, as in: studio 4f1c2b9a sport-*,news."`
	Watch      string `placeholder:"DIR" help:"Also publish what FFmpeg writes with -f hls into DIR/CHANNEL/."`
	Data       string `placeholder:"DIR" help:"Keep published media here for DVR, and to continue after a restart (default: in memory only)."`
	PullKey    string `placeholder:"FILE" help:"Serve only edges and CDNs that send one of these keys; one NAME SECRET a line."`

	Peer    []string `sep:"none" placeholder:"ADDR" help:"The other origin of a pair, as in origin2:8082. May be repeated to name both."`
	PeerKey string   `placeholder:"FILE" help:"The secret that the two origins of a pair share."`
}

// Help implements kong's HelpProvider.
func (originCmd) Help() string {
	return `Encoders push to http://HOST:8081/ingest/CHANNEL/..., and edges request
http://HOST:8080/live/CHANNEL/index.m3u8. A channel exists from its encoder's first upload.
Several encoders of one channel push to CHANNEL@a, CHANNEL@b, and one of them is on air.
An origin that other machines can reach needs --pull-key, another access.mode, or --public.

Signals: TERM and INT drain and stop (a second one stops at once), HUP reloads the config,
USR2 restarts as weir restart does.
Exit codes: 0 stopped on request, 1 failed, 2 wrong command line or config.

Examples:
  weir origin --listen 127.0.0.1:8080
  weir origin --config /etc/weir/origin.yaml
  weir origin --listen :8080 --ingest :8081 --publish-key publishers.keys --pull-key pull.keys
  weir origin --pull-key pull.keys --publish-key publishers.keys --peer origin2:8082 --peer-key peer.key
  ffmpeg ... -f hls -method PUT http://127.0.0.1:8081/ingest/test/index.m3u8
  ffmpeg ... -f hls -method PUT http://HOST:8081/ingest/k/SECRET/test/index.m3u8
  weir origin --public --watch /var/spool/weir; ffmpeg ... -f hls /var/spool/weir/test/index.m3u8`
}

// Run implements the command.
func (c *originCmd) Run(ctx context.Context, e env, k *kong.Context) error {
	load := func(fs flags) (*config.Origin, config.Problems, error) {
		return refuseOpen(config.LoadOrigin(c.Config, fs...))
	}
	return runAlone(ctx, e, launch{config.KindOrigin, c.Config, c.all(), k.Args}, c.processFlags, load, (*config.Origin).Warnings, func(o node.Options[config.Origin]) (*node.Node, error) {
		nearby, others := nearbyStoreWarnings(o.Config.Store.Dir), o.Warnings // before the origin writes to the directory
		warn(o.Log, nearby.Texts(), nil)
		o.Warnings = func() problem.List { return append(others(), nearby...) }
		return node.NewOrigin(o)
	})
}

func (c *originCmd) all() flags {
	fs := c.flags().
		add("--watch", "ingest.watch.dir", c.Watch).
		add("--memory", "store.memory", c.Memory).
		add("--ingest", "ingest.listen", c.Ingest).
		add("--data", "store.dir", c.Data).
		add("--publish-key", "ingest.keys_file", c.PublishKey).
		add("--pull-key", "access.keys_file", c.PullKey).
		add("--peer", "peer.origins", c.Peer...).
		add("--peer-key", "peer.key_file", c.PeerKey)
	if c.PullKey != "" {
		fs = fs.add("--pull-key", "access.mode", config.AccessPullKey)
	}
	return fs
}

type edgeCmd struct {
	nodeFlags  `embed:""`
	Origin     []string `sep:"none" placeholder:"URL" help:"An origin, as in http://origin1:8080. May be repeated: the next one is used when one fails."`
	OriginKey  string   `placeholder:"FILE" help:"The key for origins with access.mode pull-key."`
	CacheDir   string   `placeholder:"DIR" help:"Cache on disk what does not fit into memory, in this directory; it survives restarts."`
	Query      string   `placeholder:"hls|all" complete:"hls,all" help:"Which part of the query is in the cache key: hls (default): _HLS_ directives; all: the whole query, for any web server."`
	TokenKey   []string `sep:"none" placeholder:"FILE" help:"Serve only viewers with a token signed by this key; its ID is the file's name. May be repeated."`
	Join       []string `sep:"none" placeholder:"ADDR" help:"Gossip address of another edge, host:port, whose cluster to join. May be repeated."`
	ClusterKey string   `placeholder:"FILE" help:"The secret that all edges of the cluster share. Without --join it starts a cluster that others can join."`
	Gossip     string   `placeholder:"ADDR" help:"Address for gossip (default :7946)."`
	Peers      string   `placeholder:"ADDR" help:"Address for requests of other edges (default :8091)."`
	Name       string   `placeholder:"NAME" help:"This edge's name in the cluster (default: the machine's, and the port)."`
}

// Help implements kong's HelpProvider.
func (edgeCmd) Help() string {
	return `Viewers play http://HOST:8090/live/CHANNEL/index.m3u8, with a token
http://HOST:8090/t/TOKEN/live/CHANNEL/index.m3u8. An edge that other machines can reach needs
--token-key, subscribers.secret_file or hooks.authorize, or else --public.

Signals: TERM and INT drain and stop (a second one stops at once), HUP reloads the config,
USR2 restarts as weir restart does.
Exit codes: 0 stopped on request, 1 failed, 2 wrong command line or config.

Examples:
  weir edge --public --origin http://origin1:8080 --origin http://origin2:8080
  weir edge --config /etc/weir/edge.yaml
  weir edge --origin http://origin1:8080 --token-key k1.pub.pem
  weir edge --origin http://origin1:8080 --token-key k1.pub.pem --cluster-key cluster.key --join edge1:7946
  weir edge --public --origin http://www.example.org --query all`
}

// Run implements the command.
func (c *edgeCmd) Run(ctx context.Context, e env, k *kong.Context) error {
	load := func(fs flags) (*config.Edge, config.Problems, error) {
		return refuseOpen(config.LoadEdge(c.Config, fs...))
	}
	return runAlone(ctx, e, launch{config.KindEdge, c.Config, c.all(), k.Args}, c.processFlags, load, (*config.Edge).Warnings, node.NewEdge)
}

func (c *edgeCmd) all() flags {
	return c.flags().
		add("--memory", "cache.memory", c.Memory).
		add("--origin", "origins", c.Origin...).
		add("--origin-key", "origin_key_file", c.OriginKey).
		add("--cache-dir", "cache.disk.dir", c.CacheDir).
		add("--query", "query", c.Query).
		add("--token-key", "tokens.keys", c.TokenKey...).
		add("--join", "cluster.join", c.Join...).
		add("--cluster-key", "cluster.secret_file", c.ClusterKey).
		add("--gossip", "cluster.bind", c.Gossip).
		add("--peers", "cluster.peers", c.Peers).
		add("--name", "name", c.Name)
}

type encodeCmd struct {
	processFlags `embed:""`

	Config     string   `short:"c" placeholder:"FILE" required:"" help:"Config file of an origin, whose channels are encoded. Flags override it."`
	Origin     []string `placeholder:"URL" help:"Ingest listener of an origin to push to, as in http://origin1:8081. May be repeated."`
	PublishKey string   `placeholder:"FILE" help:"File with the publisher key to show there."`
	As         string   `placeholder:"NAME" help:"Name of this encoder, where channels have two: it pushes to CHANNEL@NAME."`
	Admin      string   `placeholder:"ADDR" help:"Address for metrics, health, reload and API (default 127.0.0.1:9180). Any other needs --admin-token."`
	AdminToken string   `placeholder:"FILE" help:"File with the token that requests which change something must send."`
	LogLevel   string   `placeholder:"LEVEL" complete:"debug,info,warn,error" help:"debug, info, warn or error (default info)."`
	LogFormat  string   `placeholder:"FORMAT" complete:"text,json" help:"text or json (default text)."`
}

// Help implements kong's HelpProvider.
func (encodeCmd) Help() string {
	return `Runs the channels of a config file as weir origin does, and pushes them to one or more origins: on a
machine of its own a heavy ladder takes nothing from viewers, and a dead encoder is replaced by starting
another one with the same file. It also encodes pieces of videos for origins whose vod.encoders names
its key, and needs no channel for that. Of the file it heeds channels, encoder, ingest.rtmp, ingest.rtmps
with the files of tls, ingest.srt, ingest.keys_file, vod.workers, store.keep_free, admin, log and drain.
Two that run at once need a name each (--as): the origin keeps one
on air, and changes to the other when that stops or reports a black, frozen or silent input.

Signals and exit codes are those of weir origin.

Examples:
  weir encode --config channels.yaml
  weir encode -c channels.yaml --origin http://origin1:8081 --origin http://origin2:8081 --publish-key encoder.key
  weir encode -c channels.yaml --as b`
}

// Run implements the command.
func (c *encodeCmd) Run(ctx context.Context, e env, k *kong.Context) error {
	load := func(fs flags) (*config.Origin, config.Problems, error) { return config.LoadEncoder(c.Config, fs...) }
	return runAlone(ctx, e, launch{kindEncoder, c.Config, c.all(), k.Args}, c.processFlags, load, func(*config.Origin) []string { return nil }, node.NewEncoder) // it has none of an origin's listeners
}

func (c *encodeCmd) all() flags {
	return flags{}.
		add("--origin", "encoder.origins", c.Origin...).
		add("--publish-key", "encoder.key_file", c.PublishKey).
		add("--as", "encoder.name", c.As).
		add("--admin", "admin.listen", c.Admin).
		add("--admin-token", "admin.token_file", c.AdminToken).
		add("--log-level", "log.level", c.LogLevel).
		add("--log-format", "log.format", c.LogFormat)
}
