//go:build !linux

package uplink

import "net/netip"

func readAddresses() (map[int][]netip.Addr, error) { return nil, nil }

func readShapers() (map[int]int64, error) { return nil, nil }

func eachSocket([]uint16, func(socket)) (int, error) { return 0, nil }
