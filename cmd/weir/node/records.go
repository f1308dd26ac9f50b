package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"weir/cmd/weir/config"
	"weir/internal/disk"
	"weir/internal/records"
)

// RecordsFile returns where an origin with this config keeps its records; "": in memory.
func RecordsFile(cfg *config.Origin) string {
	switch {
	case cfg.Store.Dir != "":
		return filepath.Join(cfg.Store.Dir, "records.db")
	case cfg.ChannelsFile(false) != "":
		return cfg.ChannelsFile(false) + ".db"
	}
	return ""
}

// wasPaired reports whether there are files that only an origin of a pair wrote, before there were records.
func wasPaired(cfg *config.Origin) bool {
	name := cfg.ChannelsFile(false) + ".changes"
	if cfg.Store.Dir != "" {
		name = filepath.Join(cfg.Store.Dir, "removed")
	}
	_, err := os.Stat(name)
	return err == nil
}

func (b *originNode) openRecords(cfg *config.Origin) (err error) {
	b.records, err = records.Open(records.Options{File: RecordsFile(cfg), WasPaired: cfg.Peer.On() && wasPaired(cfg), Bucket: b.storage.bucket,
		Log: b.log, Registerer: b.o.Registry})
	switch {
	case errors.Is(err, disk.ErrLocked) && cfg.Store.Dir != "":
		return fmt.Errorf("store.dir %s: another origin uses it: %w", cfg.Store.Dir, err)
	case err != nil && cfg.Store.Dir != "":
		return fmt.Errorf("store.dir: %w", err)
	case err != nil:
		return fmt.Errorf("encoder.channels_file: %w", err)
	}
	b.life.onStopBounded("records", b.records.Close)
	b.life.background("records", b.records.Run)
	b.shared = append(b.shared, b.records.Mirror())
	b.warners = append(b.warners, b.records.Warnings)
	return nil
}
