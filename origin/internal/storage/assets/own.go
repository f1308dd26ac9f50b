package assets

import (
	"cmp"
	"path"

	"weir/internal/base/problem"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
)

// ownFile is where a Library that was given no records saves its own, beside the directory of programmes.
const ownFile = "asset-records.json"

// ownRecords are those of a Library that was given none. Its program can neither adopt a store nor settle a conflict, so
// they are in memory, where they fit any peer, and are saved whole through the store's file system. The Library's turn
// guards them.
type ownRecords struct {
	l        *Library
	db       *records.DB
	file     disk.StateFile[[]records.Record]
	unneeded bool   // the origin was never in a pair, so its directories say everything
	saved    string // the digest of what the file has
}

func (l *Library) openOwnRecords() error {
	db, err := records.Open(records.Options{})
	if err != nil {
		return err
	}
	l.opts.Records, l.own = db, &ownRecords{l: l, db: db, file: disk.StateFile[[]records.Record]{FS: l.fs, Name: path.Join(path.Dir(l.root), ownFile)}}
	var all []records.Record
	found, err := l.own.file.Load(&all)
	if found {
		err = cmp.Or(err, db.Merge(l.ctx, false, all...))
	}
	l.own.unneeded = !found && err == nil && !l.paired.Load()
	if err != nil {
		l.opts.Log.Error("cannot read the records of the assets: removals that the other origin has missed are undone", "file", l.own.file.Name, "error", err)
	}
	l.own.saved = db.Mirror().Digest()
	return nil
}

// save writes the file if the records have changed. o may be nil.
func (o *ownRecords) save() error {
	if o == nil || o.unneeded && !o.l.paired.Load() || o.saved == o.db.Mirror().Digest() {
		return nil
	}
	digest, all := o.db.Mirror().Digest(), []records.Record{}
	for _, kind := range []string{Kind, records.ConflictKind} {
		if err := records.NewFeed(o.db, kind, func(page []records.Record) { all = append(all, page...) }).Sync(o.l.ctx); err != nil {
			return err
		}
	}
	err := o.file.Save(all)
	if err == nil {
		o.saved, o.unneeded = digest, false
	}
	return err
}

// discards returns the changes that end the conflicts of a name when it is removed. o may be nil.
func (o *ownRecords) discards(name string) (list []records.Change) {
	if o != nil {
		for conflict := range o.l.losers[name] {
			r, _ := o.db.Get(o.l.ctx, records.ConflictKind, conflict) // after an error the write fails
			list = append(list, records.Change{Kind: records.ConflictKind, Key: conflict, Replaces: r.Version})
		}
	}
	return list
}

// Mirror returns the Library's own records as a collection of a pair; nil: it was given records.
func (l *Library) Mirror() *records.Mirror {
	if l.own == nil {
		return nil
	}
	return l.own.db.Mirror()
}

// Warnings returns the conflicts in the Library's own records.
func (l *Library) Warnings() problem.List {
	if l.own == nil {
		return nil
	}
	all, _ := records.Conflicts(l.ctx, l.own.db) // sync reports a store that fails
	if len(all) == 0 {
		return nil
	}
	return problem.List{problem.Newf(problem.AssetsConflict, "",
		"changes to assets lost a conflict (%d, such as %s): their files are kept until the asset of that name is removed", len(all), all[0].Lost.Key)}
}
