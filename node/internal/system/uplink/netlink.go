package uplink

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"
)

// dump requests a table of the kernel as netlink(7) describes, and calls each for every row of at least size bytes.
// It needs no privileges.
func dump(protocol int, table uint16, request []byte, size int, each func(row []byte)) error {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, protocol)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if err := unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Sec: 1}); err != nil {
		return err
	}
	message := append(make([]byte, unix.NLMSG_HDRLEN), request...)
	binary.NativeEndian.PutUint32(message, uint32(len(message)))
	binary.NativeEndian.PutUint16(message[4:], table)
	binary.NativeEndian.PutUint16(message[6:], unix.NLM_F_REQUEST|unix.NLM_F_DUMP)
	if err := unix.Sendto(fd, message, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return err
	}
	buffer := make([]byte, 32<<10)
	for {
		n, err := unix.Read(fd, buffer)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return err
		}
		if done, err := eachRow(buffer[:n], size, each); done {
			return err
		}
	}
}

func eachRow(messages []byte, size int, each func(row []byte)) (done bool, _ error) {
	for len(messages) > 0 {
		length := int(uint32At(messages, 0))
		if length < unix.NLMSG_HDRLEN || length > len(messages) {
			return true, unix.EBADMSG
		}
		row := messages[unix.NLMSG_HDRLEN:length]
		if kind := binary.NativeEndian.Uint16(messages[4:]); kind == unix.NLMSG_DONE || kind == unix.NLMSG_ERROR {
			if code := int32(uint32At(row, 0)); code < 0 {
				return true, unix.Errno(-code)
			}
			return true, nil
		}
		if len(row) >= size {
			each(row)
		}
		messages = after(messages, length)
	}
	return false, nil
}

// attribute returns the value of an attribute in a list of them; nil: it is not there.
func attribute(list []byte, kind uint16) []byte {
	for len(list) >= unix.NLA_HDRLEN {
		length := int(binary.NativeEndian.Uint16(list))
		if length < unix.NLA_HDRLEN || length > len(list) {
			break
		}
		if binary.NativeEndian.Uint16(list[2:])&^unix.NLA_F_NESTED == kind {
			return list[unix.NLA_HDRLEN:length]
		}
		list = after(list, length)
	}
	return nil
}

// after returns what follows n bytes and their padding.
func after(b []byte, n int) []byte { return b[min(len(b), (n+3)&^3):] }

// uint32At returns a field of a structure, or 0 if an older kernel's is too short for it.
func uint32At(b []byte, offset uintptr) int64 {
	if len(b) < int(offset)+4 {
		return 0
	}
	return int64(binary.NativeEndian.Uint32(b[offset:]))
}

func uint64At(b []byte, offset uintptr) int64 {
	if len(b) < int(offset)+8 {
		return 0
	}
	return int64(binary.NativeEndian.Uint64(b[offset:]))
}

// readAddresses returns the addresses that viewers could use, by the index of their interface. Package net would read
// the whole table once for each interface.
func readAddresses() (map[int][]netip.Addr, error) {
	const size = unix.SizeofIfAddrmsg
	all := map[int][]netip.Addr{}
	err := dump(unix.NETLINK_ROUTE, unix.RTM_GETADDR, make([]byte, size), size, func(row []byte) {
		value := attribute(row[size:], unix.IFA_LOCAL)
		if value == nil {
			value = attribute(row[size:], unix.IFA_ADDRESS)
		}
		if a, ok := netip.AddrFromSlice(value); ok && a.IsGlobalUnicast() {
			index := int(uint32At(row, 4))
			all[index] = append(all[index], a)
		}
	})
	if err != nil {
		return nil, fmt.Errorf("list the addresses: %w", err)
	}
	return all, nil
}
