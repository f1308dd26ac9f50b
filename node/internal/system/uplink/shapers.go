package uplink

import (
	"encoding/binary"
	"fmt"

	"golang.org/x/sys/unix"
)

// From linux/rtnetlink.h and linux/pkt_sched.h.
const (
	tcIndex, tcHandle, tcParent, tcSize = 4, 8, 12, 20 // struct tcmsg
	tcKind, tcOptions                   = 1, 2
	tcRoot                              = 0xffffffff

	tbfParameters, tbfRate64          = 1, 4
	tbfRate                           = 8 // in struct tc_tbf_qopt
	htbParameters, htbInit, htbCeil64 = 1, 2, 7
	htbCeil                           = 20 // in struct tc_htb_opt
	htbDefault                        = 8  // in struct tc_htb_glob
	cakeRate64                        = 2
	netemRate, netemRate64            = 6, 8
	netemSize                         = 24 // of struct tc_netem_qopt
)

// readShapers returns the rates of the root queueing disciplines in bytes a second, by the index of their interface.
func readShapers() (map[int]int64, error) {
	rates, defaults := map[int]int64{}, map[int]int64{}
	err := dump(unix.NETLINK_ROUTE, unix.RTM_GETQDISC, make([]byte, tcSize), tcSize, func(row []byte) {
		if uint32At(row, tcParent) != tcRoot {
			return
		}
		index, options := int(uint32At(row, tcIndex)), attribute(row[tcSize:], tcOptions)
		switch unix.ByteSliceToString(attribute(row[tcSize:], tcKind)) {
		case "tbf":
			rates[index] = rateIn(options, tbfParameters, tbfRate, tbfRate64)
		case "netem":
			rates[index] = rateIn(after(options, netemSize), netemRate, 0, netemRate64)
		case "cake":
			rates[index] = uint64At(attribute(options, cakeRate64), 0)
		case "htb":
			defaults[index] = uint32At(row, tcHandle) | uint32At(attribute(options, htbInit), htbDefault)
		}
	})
	if err != nil {
		return nil, fmt.Errorf("list the queueing disciplines: %w", err)
	}
	for index, class := range defaults {
		if rates[index], err = readClasses(index, class); err != nil {
			return nil, fmt.Errorf("list the classes of htb: %w", err)
		}
	}
	return rates, nil
}

// rateIn returns a rate that is a field of one attribute, or a second attribute if it needs 64 bits.
func rateIn(options []byte, narrow uint16, field uintptr, wide uint16) int64 {
	return max(uint32At(attribute(options, narrow), field), uint64At(attribute(options, wide), 0))
}

// readClasses returns what the top classes of an htb may send together. It returns 0 if the default class does not
// exist, since htb then limits only what its filters select.
func readClasses(index int, defaultClass int64) (sum int64, _ error) {
	request := make([]byte, tcSize)
	binary.NativeEndian.PutUint32(request[tcIndex:], uint32(index))
	limitsAll := false
	err := dump(unix.NETLINK_ROUTE, unix.RTM_GETTCLASS, request, tcSize, func(row []byte) {
		handle := uint32At(row, tcHandle)
		limitsAll = limitsAll || handle == defaultClass
		if uint32At(row, tcParent) == tcRoot && handle>>16 == defaultClass>>16 {
			sum += rateIn(attribute(row[tcSize:], tcOptions), htbParameters, htbCeil, htbCeil64)
		}
	})
	if !limitsAll {
		return 0, err
	}
	return sum, err
}
