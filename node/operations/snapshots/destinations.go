package snapshots

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/internal/transport/outside"
)

// maxStores bounds the directories of a destination that are looked at.
const maxStores = 200

// storeID matches the name of a store's directory.
var storeID = regexp.MustCompile(`^[a-z2-7]{16}$`)

// A destination is where copies go. Each store has its own directory there, so that an origin which has lost its disk, or
// another machine, never deletes the copies of the former. The API and the metrics call it a place.
type destination struct {
	root string // the directory, or the bucket with its prefix
	kind string // as far as the config says
	// open returns the destination's kind, and the directories of this store and of the others. It may hang.
	open func(context.Context) (kind string, own folder, others []folder, _ error)
}

// A folder is the directory of one store.
type folder struct {
	where  string
	store  blob.Store
	prefix string // of its keys
}

func (k *Keeper) whereIn(p destination) string { return p.root + "/" + k.o.Records.FirstID() }

func (k *Keeper) bucketDestination() (destination, bool) {
	c := k.o.Config().Backups.S3
	p := destination{root: "s3://" + path.Join(c.Bucket, c.Prefix), kind: api.InBucket}
	p.open = func(ctx context.Context) (string, folder, []folder, error) {
		names, err := directoriesOf(ctx, k.o.Bucket)
		own, others := k.folders(names, func(id string) folder { return folder{p.root + "/" + id, k.o.Bucket, id + "/"} })
		return api.InBucket, own, others, err
	}
	return p, k.o.Bucket != nil && !outside.IsClosed()
}

// directoriesOf returns those at the top of a bucket. It skips their content, which may be the origin's media.
func directoriesOf(ctx context.Context, bucket blob.Store) (names []string, _ error) {
	for after, more := "", true; more && len(names) < maxStores; {
		more = false
		for object, err := range bucket.List(ctx, "", after) {
			if err != nil {
				return nil, err
			}
			if name, _, found := strings.Cut(object.Key, "/"); found {
				names = append(names, name)
				after = name + "0" // the character behind the slash
				more = true
				break
			}
		}
	}
	return names, nil
}

func (k *Keeper) folders(names []string, of func(id string) folder) (own folder, others []folder) {
	ownID := k.o.Records.FirstID()
	for _, name := range names {
		if name != ownID && storeID.MatchString(name) && len(others) < maxStores {
			others = append(others, of(name))
		}
	}
	return of(ownID), others
}

var errNotMounted = errors.New("the directory does not exist, and would be on this machine's own disk: mount it, or set backups.same_disk: true")

func (k *Keeper) directoryDestination() (destination, bool) {
	cfg := k.o.Config()
	p := destination{root: filepath.Clean(cfg.Backups.Dir), kind: api.OnAnyDisk}
	p.open = func(context.Context) (kind string, own folder, others []folder, _ error) {
		same, err := cfg.BackupsAreOnOwnDisk()
		if err != nil {
			return "", own, nil, err
		}
		entries, err := os.ReadDir(p.root)
		if missing := errors.Is(err, fs.ErrNotExist); missing && same && !cfg.Backups.SameDisk {
			return "", own, nil, errNotMounted
		} else if err != nil && !missing {
			return "", own, nil, err
		}
		o := blob.DiskOptions{FS: k.o.FS}
		kind = api.OnOtherDisk
		if same {
			o.KeepFree = int64(cfg.Store.KeepFree)
			kind = api.OnSameDisk
		}
		var names []string
		for _, e := range entries {
			names = append(names, e.Name())
		}
		own, others = k.folders(names, func(id string) folder {
			o.Dir = filepath.Join(p.root, id)
			d, _ := blob.NewDisk(o) // it only refuses options that are missing
			return folder{where: o.Dir, store: d}
		})
		if err := os.MkdirAll(own.where, 0o700); err != nil {
			return "", own, nil, err
		}
		return kind, own, others, own.store.(*blob.Disk).Sweep()
	}
	return p, cfg.Backups.Dir != "" && !outside.IsClosed()
}

// list returns the copies in the folder, the oldest first.
func (f folder) list(ctx context.Context) (all []file, _ error) {
	for object, err := range f.store.List(ctx, f.prefix, "") {
		if err != nil {
			return nil, err
		}
		if found, ok := fileOf(strings.TrimPrefix(object.Key, f.prefix), object.Size); ok {
			all = append(all, found)
		}
	}
	return all, nil
}
