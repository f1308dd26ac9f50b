package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"weir/internal/format/units"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
	"weir/node/config"
	"weir/node/operations/snapshots"
	"weir/origin/backup"
)

// storeDirFlags say where an origin on this machine has its files.
type storeDirFlags struct {
	Config string `short:"c" placeholder:"FILE" help:"The config file of the origin or of weir serve (default: that of the weir serve that runs here, else /etc/weir/origin.yaml)."`
	State  string `placeholder:"DIR" env:"WEIR_STATE" help:"The state directory of a weir serve."`
	Data   string `placeholder:"DIR" help:"The origin's store.dir, in place of the one in its config."`

	// Once the config is loaded:
	viewersDir string // of weir serve
	effective  func() []byte
}

// node returns the config file that the flags mean, and whether it is for weir serve, with that state directory.
func (f *storeDirFlags) node() (file, state string, serve bool) {
	if f.Config != "" || f.Data != "" {
		return f.Config, f.State, f.Config != "" && isServeConfig(f.Config)
	}
	here := thisMachine()
	here.state = f.State
	if running, _ := here.serves(); len(running) > 0 { // what hides one is reported when its files are read
		return running[0].Config, running[0].State, true
	}
	file = filepath.Join(packageConfigs, "origin.yaml")
	_, noOrigin := os.Stat(file)
	_, noKeys := os.Stat(filepath.Join(config.DefaultState(), config.KeysDir))
	if f.State != "" || errors.Is(noOrigin, fs.ErrNotExist) && noKeys == nil {
		return "", f.State, true
	}
	return file, "", false
}

func (f *storeDirFlags) load() (cfg *config.Origin, store backup.Store, err error) {
	file, state, serve := f.node()
	if !serve {
		cfg, _, err = config.LoadOrigin(file, flags{}.add("--data", "store.dir", f.Data)...)
		f.effective = cfg.Effective
	} else if c, _, bad := config.CheckServe(file, flags{}.add("--state", "state", state).add("--data", "origin.store.dir", f.Data)...); bad != nil {
		err = bad
	} else {
		cfg, store.State, f.viewersDir = &c.Origin, c.State, c.Edge.ViewersDir()
		f.effective = c.Effective
	}
	if err != nil && file != f.Config {
		err = fmt.Errorf("%w\nweir: name the origin by --config FILE, its store.dir by --data DIR, or a weir serve by --state DIR", err)
	} else if err == nil && cfg.Store.Dir == "" {
		err = fmt.Errorf("%s has no store.dir, and a backup is a copy of that directory: set it, or give --data DIR", file)
	}
	if err != nil {
		return nil, backup.Store{}, withAdvice(usageError{err})
	}
	store.Dir, store.ChannelsFile, store.KeepFree = cfg.Store.Dir, cfg.Encoder.ChannelsFile, int64(cfg.Store.KeepFree)
	store.SecretFile = cfg.DRM.SecretFile
	store.HasBucket = cfg.Store.S3.On()
	if dir := filepath.Clean(store.Dir); !serve && filepath.Base(dir) == config.OriginDir { // weir serve may be stopped, or replaced by an origin
		store.State = filepath.Dir(dir)
		_, err := os.Stat(filepath.Join(store.State, config.KeysDir, config.SigningKeyFile))
		serve = err == nil
	}
	if serve {
		store.StateDirs = []string{config.KeysDir, config.EdgeDir}
	}
	if url := cfg.DatabaseURL(); url != "" {
		store.Refresh = func(ctx context.Context, file string) error { return postgres.Refresh(ctx, url, file) }
		store.DumpProfiles = func(ctx context.Context, to records.Table) error { return postgres.DumpProfiles(ctx, url, to) }
	}
	return cfg, store, nil
}

// covered returns the directory that a backup is of.
func covered(s backup.Store) string {
	if len(s.StateDirs) > 0 {
		return s.State
	}
	return s.Dir
}

type backupCmd struct {
	Dir string `arg:"" help:"A new or empty directory, or one with a former backup of this origin."`

	storeDirFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (backupCmd) Help() string {
	return `Run it on the origin's machine, as root or as the origin's user. The origin may be running. The backup has
store.dir, encoder.channels_file, drm.secret_file and the records of a fleet's database, with a checksum of
each file. It does not have the config, other key files, or what is in a bucket. It may hold secrets, so only
you can read it. Once you have confirmed a recovery key, all but its media is encrypted to that.
Of weir serve it also has the keys, links, revocations and certificates in its state directory, and the
viewers' day totals and history.

Run again with the same directory, it copies only what is new. The former backup stays whole until the
new one is, and is then replaced. Progress goes to standard error.

Examples:
  weir backup /mnt/backup/origin
  weir backup /mnt/backup/origin --config origin.yaml`
}

// Run implements the command.
func (c *backupCmd) Run(ctx context.Context, e env) error {
	cfg, store, err := c.load()
	if err != nil {
		return err
	}
	if cfg.Backups.Encrypt {
		if store.Key, err = snapshots.StoredKey(store.Dir); err != nil {
			return withAdvice(err)
		}
	}
	m := newMeter(e.err)
	made, err := backup.Make(ctx, store, c.Dir, m.bytes("copying"))
	m.clear()
	const goesOn = "a former backup in %s is still whole, and the same command goes on where this one stopped"
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("interrupted: "+goesOn, c.Dir)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("%w; make room: "+goesOn, err, c.Dir)
	case err != nil:
		return withAdvice(err)
	}
	if cfg.Store.S3.On() {
		made.Notes = append(made.Notes, "the videos and the archive in the bucket (store.s3) are not in the backup")
	}
	if store.Refresh != nil {
		made.Notes = append(made.Notes, "the DVR that other origins of the fleet have recorded is not in the backup: back them up too")
	}
	if len(store.StateDirs) == 0 {
		made.Notes = append(made.Notes, "the viewers' day totals and history are not in the backup: copy viewers/ and history-keys/ of one edge that is not autoscaled")
	} else if c.viewersDir != "" && filepath.Dir(filepath.Clean(c.viewersDir)) != filepath.Join(store.State, config.EdgeDir) {
		made.Notes = append(made.Notes, "the viewers' day totals and history are not in the backup: copy "+c.viewersDir+" too")
	}
	rest := "the config and the key files (/etc/weir) are not in the backup: copy them too"
	if len(store.StateDirs) > 0 {
		rest = "the backup has the keys of weir serve; if you have a config file, copy that and the files that it names too"
	}
	if s := &cfg.Subscribers; s.On() && (len(store.StateDirs) == 0 || filepath.Dir(s.SecretFile) != filepath.Join(store.State, config.KeysDir)) {
		made.Notes = append(made.Notes, "keep a copy of "+s.SecretFile+" too: without it, the subscribers in the backup cannot log in")
	}
	if store.Key != "" {
		made.Notes = append(made.Notes, "all but the media in the backup is encrypted: a restore needs the recovery key "+store.Key.ID())
	} else if cfg.Backups.Encrypt {
		made.Notes = append(made.Notes, "the backup is not encrypted before you have stored a recovery key: see weir snapshots key show")
	}
	m.note(append(made.Notes, rest))
	_, err = fmt.Fprintf(e.out, "%s is backed up in %s: %d files with %s, of which %s were new.\n", covered(store), c.Dir, made.Files, units.Size(made.Bytes), units.Size(made.Copied))
	return err
}

type restoreCmd struct {
	Dir         string `arg:"" help:"The directory that weir backup wrote, or the file of a snapshot or of its copy."`
	Key         string `placeholder:"FILE" help:"The recovery key, for an encrypted backup or copy of a snapshot."`
	Check       bool   `xor:"check,trial" help:"Only verify the checksums. This needs no config."`
	SkipDamaged bool   `xor:"check" help:"Restore a backup that has damaged or missing files, without them."`
	Trial       bool   `xor:"trial" help:"Make a copy that runs beside production: it reaches nothing outside itself."`
	Yes         bool   `help:"Do not ask."`

	storeDirFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (restoreCmd) Help() string {
	return `Stop the origin and move its store.dir away first: a restore replaces nothing. It verifies the checksum of
each file, and names those that are damaged or missing. No origin starts on an unfinished restore.

The restored service acts as production, so the command names what it takes over, and asks at a terminal.
With --trial it pushes to no output, opens no provider's input, sends no alert, copies no snapshot, and
connects to no other server, until you run weir promote.

A snapshot has no videos and no catch-up. To bring back only some subscribers, packages, channels or settings
while weir runs, use weir snapshots restore.

When root runs it, the files go to the owner of an empty store.dir, or else to the user who had them.

Exit codes: 0 done, 1 the backup is damaged or the restore failed, 2 wrong command line or config.

Examples:
  weir restore /mnt/backup/origin --check
  weir restore /mnt/backup/origin
  weir restore /mnt/backup/origin --trial
  weir restore /mnt/backup/origin --data /srv/weir
  weir restore /mnt/backup/weir --state /var/lib/weir
  weir restore 2027-01-04-150000.aqmcac8p.zip.age --key recovery.key`
}

// Run implements the command.
func (c *restoreCmd) Run(ctx context.Context, e env) error {
	m := newMeter(e.err)
	o := backup.ReadOptions{Progress: m.bytes("restoring"), SkipDamaged: c.SkipDamaged, Damaged: func(err error) {
		m.clear()
		fmt.Fprintf(e.err, "damaged: %v\n", err)
	}}
	if c.Key != "" {
		key, err := backup.ReadRecoveryKey(c.Key)
		if err != nil {
			return usageError{fmt.Errorf("--key: %w", err)}
		}
		o.Key = &key
	}
	if c.Check {
		o.Progress = m.bytes("checking")
		return c.check(ctx, e, m, o)
	}
	cfg, store, err := c.load()
	if err != nil {
		return err
	}
	o.Trial = c.Trial
	o.Confirm = func(stored backup.Contents) error {
		m.clear()
		return confirmTakeover(ctx, e, c.Yes, c.effective(), stored)
	}
	got, err := backup.Restore(ctx, c.Dir, store, o)
	m.clear()
	if err != nil {
		if ctx.Err() != nil {
			err = errors.New("interrupted")
		} else if errors.Is(err, backup.ErrDamaged) {
			err = fmt.Errorf("%w; restore another backup, or this one with --skip-damaged", err)
		}
		if backup.CheckWhole(store.Dir) != nil {
			err = fmt.Errorf("%w\nweir: no origin starts on %s until a restore has finished there, or you empty it", err, store.Dir)
		}
		return withAdvice(err, store.Dir)
	}
	if got.Damaged > 0 {
		got.Notes = append(got.Notes, fmt.Sprintf("damaged or missing files were left out: %d", got.Damaged))
	}
	if backup.IsSnapshot(c.Dir) {
		got.Notes = append(got.Notes, "a snapshot has no media: videos and catch-up that were only in store.dir are not restored")
	}
	if c.Trial {
		got.Notes = append(got.Notes, "a trial copy reaches nothing outside itself until you run weir promote. Production's links, logins and keys work here too")
	} else if cfg.DatabaseURL() != "" {
		got.Notes = append(got.Notes, "if the database is lost too, make an empty one, start the origin, and run weir store adopt against it")
	} else if cfg.Peer.On() || cfg.Store.S3.On() || c.Config == "" && c.Data != "" {
		got.Notes = append(got.Notes, "if the origin has a peer or a bucket that has seen later changes, it changes nothing until you run weir store adopt against it")
	}
	m.note(got.Notes)
	node := "the origin"
	if len(store.StateDirs) > 0 {
		node = "weir"
	}
	where := covered(store)
	if c.Trial {
		where += ", as a trial copy"
	}
	_, err = fmt.Fprintf(e.out, "The backup of %s is restored in %s: %d files, each verified. Start %s.\n", got.Made.Format(time.RFC3339), where, got.Files-got.Damaged, node)
	return err
}

func (c *restoreCmd) check(ctx context.Context, e env, m *meter, o backup.ReadOptions) error {
	got, err := backup.Check(ctx, c.Dir, o)
	m.clear()
	switch {
	case err != nil && ctx.Err() != nil:
		return errors.New("interrupted")
	case errors.Is(err, backup.ErrDamaged) && backup.IsSnapshot(c.Dir):
		return fmt.Errorf("%w; use another snapshot, or another copy of this one", err)
	case errors.Is(err, backup.ErrDamaged):
		return fmt.Errorf("%w; to repair it, delete the damaged copies and run weir backup again", err)
	case err != nil:
		return withAdvice(err)
	}
	_, err = fmt.Fprintf(e.out, "The backup of %s in %s is intact: %d files with %s.\n", got.Made.Format(time.RFC3339), c.Dir, got.Files, units.Size(got.Bytes))
	return err
}

// bytes returns a function that shows the progress of a step.
func (m *meter) bytes(step api.JobState) backup.Progress {
	var began time.Time
	return func(done, total int64) {
		if total == 0 {
			m.show("counting", 0, "counting the files")
			began = time.Now()
			return
		}
		details := units.Size(done) + " of " + units.Size(total)
		if took := time.Since(began).Seconds(); took > 0.5 {
			details += fmt.Sprintf(", %s/s, %s left", units.Size(int64(float64(done)/took)), span(time.Duration(took*float64(total-done)/float64(done))*time.Second))
		}
		m.bar(step, float64(done)/float64(total), details)
	}
}
