package cache

import (
	"testing"

	"weir/internal/storage/disk/disktest"
)

// An edge that starts on a full disk serves what the disk has, and uses it again once there is room.
func TestACacheStartsOnAFullDisk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		d := disktest.NewFake()
		d.Full(0)
		onDisk(t, d, Options{}).Close()
		c := onDisk(t, d, Options{})
		d.Full(1 << 40)
		keepOnDisk(t, c, q("/a"), says(200, "body", "Cache-Control", "max-age=600"), "body")
		c.Close()

		d.Full(0)
		get(t, onDisk(t, d, Options{}), q("/a"), nil, Hit, "body")
	})
}
