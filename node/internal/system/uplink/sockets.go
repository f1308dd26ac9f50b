package uplink

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// From linux/inet_diag.h, which sock_diag(7) explains.
const (
	diagStates, diagRequestSize = 4, 56 // struct inet_diag_req_v2
	diagInfo                    = 2     // the attribute with struct tcp_info

	diagPort, diagLocal, diagRemote  = 4, 8, 24 // struct inet_diag_msg
	diagCookie, diagQueued, diagSize = 44, 60, 72

	// A socket still sends its queue after the edge has closed it.
	sendingStates = 1<<unix.BPF_TCP_ESTABLISHED | 1<<unix.BPF_TCP_FIN_WAIT1 | 1<<unix.BPF_TCP_CLOSE_WAIT | 1<<unix.BPF_TCP_LAST_ACK
)

// eachSocket calls each for every TCP connection to one of the local ports. It returns how many it has read, with those
// of other programs.
func eachSocket(ports []uint16, each func(socket)) (all int, _ error) {
	for _, family := range [...]byte{unix.AF_INET, unix.AF_INET6} {
		request := make([]byte, diagRequestSize)
		copy(request, []byte{family, unix.IPPROTO_TCP, 1 << (diagInfo - 1)})
		binary.NativeEndian.PutUint32(request[diagStates:], sendingStates)
		err := dump(unix.NETLINK_SOCK_DIAG, unix.SOCK_DIAG_BY_FAMILY, request, diagSize, func(row []byte) {
			all++
			if slices.Contains(ports, binary.BigEndian.Uint16(row[diagPort:])) {
				each(socketOf(row))
			}
		})
		if err != nil {
			return all, fmt.Errorf("list the TCP sockets: %w", err)
		}
	}
	return all, nil
}

func socketOf(row []byte) socket {
	address := func(offset int) netip.Addr {
		if row[0] == unix.AF_INET {
			return netip.AddrFrom4([4]byte(row[offset:]))
		}
		return netip.AddrFrom16([16]byte(row[offset:])).Unmap()
	}
	var layout unix.TCPInfo
	info := attribute(row[diagSize:], diagInfo)
	// Without the selective acknowledgements, all that follows a lost packet would seem to arrive in one moment.
	selected := uint32At(info, unsafe.Offsetof(layout.Sacked)) * uint32At(info, unsafe.Offsetof(layout.Snd_mss))
	delivered := uint64At(info, unsafe.Offsetof(layout.Bytes_acked)) + selected
	unsent := uint32At(info, unsafe.Offsetof(layout.Notsent_bytes))
	return socket{
		id:        uint64At(row, diagCookie),
		local:     address(diagLocal),
		remote:    address(diagRemote),
		unsent:    unsent,
		flying:    max(0, uint32At(row, diagQueued)-unsent-selected),
		delivered: delivered,
		sent:      cmp.Or(uint64At(info, unsafe.Offsetof(layout.Bytes_sent)), delivered), // older kernels lack it
		busy:      time.Duration(uint64At(info, unsafe.Offsetof(layout.Busy_time))) * time.Microsecond,
		unread:    time.Duration(uint64At(info, unsafe.Offsetof(layout.Rwnd_limited))) * time.Microsecond,
	}
}
