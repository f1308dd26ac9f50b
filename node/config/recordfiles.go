package config

import (
	"path/filepath"

	"weir/internal/storage/records"
)

// RecordsFile returns where an origin with this config keeps its records; "": in memory.
func (c *Origin) RecordsFile() string {
	switch {
	case c.Store.Dir != "":
		return filepath.Join(c.Store.Dir, "records.db")
	case c.ChannelsFile(false) != "":
		return c.ChannelsFile(false) + ".db"
	}
	return ""
}

// ReplicaFile returns where a node with this config keeps its copy of the database; "": in memory. encoder: the node is a
// weir encode.
func (c *Origin) ReplicaFile(encoder bool) string {
	switch {
	case c.Store.Dir != "" && !encoder:
		return filepath.Join(c.Store.Dir, "records.db"+records.ReplicaSuffix)
	case c.ChannelsFile(encoder) != "":
		return c.ChannelsFile(encoder) + ".db" + records.ReplicaSuffix
	}
	return ""
}

// TableFile returns where an origin keeps the table with a file name unless it has a database; "": nowhere.
func (c *Origin) TableFile(name string) string {
	switch {
	case c.Store.Dir != "":
		return filepath.Join(c.Store.Dir, name)
	case c.ChannelsFile(false) != "":
		return c.ChannelsFile(false) + "." + name
	}
	return ""
}
