package config

import (
	"path/filepath"

	"weir/internal/storage/records"
)

// RecordsFile returns where an origin with this config keeps its records; "": in memory.
func RecordsFile(cfg *Origin) string {
	switch {
	case cfg.Store.Dir != "":
		return filepath.Join(cfg.Store.Dir, "records.db")
	case cfg.ChannelsFile(false) != "":
		return cfg.ChannelsFile(false) + ".db"
	}
	return ""
}

// ReplicaFile returns where a node with this config keeps its copy of the database; "": in memory. encoder: the node is a
// weir encode.
func ReplicaFile(cfg *Origin, encoder bool) string {
	switch {
	case cfg.Store.Dir != "" && !encoder:
		return filepath.Join(cfg.Store.Dir, "records.db"+records.ReplicaSuffix)
	case cfg.ChannelsFile(encoder) != "":
		return cfg.ChannelsFile(encoder) + ".db" + records.ReplicaSuffix
	}
	return ""
}

// TableFile returns where an origin keeps the table with a file name unless it has a database; "": nowhere.
func TableFile(cfg *Origin, name string) string {
	switch {
	case cfg.Store.Dir != "":
		return filepath.Join(cfg.Store.Dir, name)
	case cfg.ChannelsFile(false) != "":
		return cfg.ChannelsFile(false) + "." + name
	}
	return ""
}
