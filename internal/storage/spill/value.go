package spill

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"weir/internal/storage/disk"
)

// Save replaces a file in Dir by a value in the form of package gob, and its checksum. It is for what can be made anew,
// so a value that changes its meaning takes another name, and needs no migration.
func (d Disk) Save(name string, value any) error {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(value); err != nil {
		return fmt.Errorf("encode %s: %w", name, err)
	}
	if err := d.Room(b.Len()); err != nil {
		return err
	}
	whole := binary.LittleEndian.AppendUint32(b.Bytes(), crc32.ChecksumIEEE(b.Bytes()))
	return disk.Replace(disk.Private(), filepath.Join(d.Dir, name), whole)
}

// Load reads what [Disk.Save] has written. It returns an error for a file that is missing or damaged.
func (d Disk) Load(name string, value any) error {
	name = filepath.Join(d.Dir, name)
	whole, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	end := len(whole) - crc32.Size
	if end <= 0 || crc32.ChecksumIEEE(whole[:end]) != binary.LittleEndian.Uint32(whole[end:]) {
		return fmt.Errorf("%s is damaged", name)
	}
	if err := gob.NewDecoder(bytes.NewReader(whole[:end])).Decode(value); err != nil {
		return fmt.Errorf("decode %s: %w", name, err)
	}
	return nil
}
