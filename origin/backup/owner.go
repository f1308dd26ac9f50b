package backup

import (
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
)

// An owner is the user and the group that an origin runs as. Their numbers differ from machine to machine.
type owner struct {
	User  string `json:"user,omitempty"`
	Group string `json:"group,omitempty"`
	UID   int    `json:"uid"`
	GID   int    `json:"gid"`
}

func ownerOf(info fs.FileInfo) owner {
	o := owner{UID: int(statOf(info).Uid), GID: int(statOf(info).Gid)}
	if u, err := user.LookupId(strconv.Itoa(o.UID)); err == nil {
		o.User = u.Username
	}
	if g, err := user.LookupGroupId(strconv.Itoa(o.GID)); err == nil {
		o.Group = g.Name
	}
	return o
}

// in returns who gets the files that are restored into storeDir: the user who was given that directory, else the one
// of o's name on this machine, else the one of o's number.
func (o owner) in(storeDir string) owner {
	if info, err := os.Stat(storeDir); err == nil && statOf(info).Uid != 0 {
		return ownerOf(info)
	}
	if u, err := user.Lookup(o.User); err == nil {
		o.UID, _ = strconv.Atoi(u.Uid)
	}
	if g, err := user.LookupGroup(o.Group); err == nil {
		o.GID, _ = strconv.Atoi(g.Gid)
	}
	return o
}

// give makes o the owner of a file, by chown, if root runs the restore. Other users keep what they make.
func (o owner) give(chown func(name string, uid, gid int) error, name string) error {
	if os.Geteuid() != 0 || o.UID == 0 {
		return nil
	}
	return chown(name, o.UID, o.GID)
}

// makeDirs is os.MkdirAll for directories that o can enter.
func (o owner) makeDirs(dir string) error {
	if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := o.makeDirs(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o750); err != nil {
		return err
	}
	return o.give(os.Lchown, dir)
}
