package fdstore

import (
	"encoding/json"
	"errors"
	"io"
	"math"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// A message carries a list of entries in a memory file, and then the files of those entries. The list would fill the
// socket's buffer if it were the message's data. Releases read each other's messages.
type entry struct {
	Name    string `json:"name"`
	State   []byte `json:"state,omitempty"`
	HasFile bool   `json:"file,omitempty"`
}

// batchSize is how many items a message holds: "SCM_MAX_FD has the value 253" (unix(7)), and one is the list.
const batchSize = 252

func send(socket int, items []Item) error {
	fd, err := unix.MemfdCreate("weir-fdstore", unix.MFD_CLOEXEC)
	if err != nil {
		return err
	}
	list := os.NewFile(uintptr(fd), "list")
	defer list.Close()
	fds, entries := []int{fd}, make([]entry, len(items))
	for i, item := range items {
		entries[i] = entry{item.Name, item.State, item.File != nil}
		if item.File == nil {
			continue
		}
		raw, err := item.File.SyscallConn() // Fd would make a socket block, also for those who still use it
		if err != nil {
			return err
		}
		if err := raw.Control(func(fd uintptr) { fds = append(fds, int(fd)) }); err != nil {
			return err
		}
	}
	if err := json.NewEncoder(list).Encode(entries); err != nil {
		return err
	}
	defer runtime.KeepAlive(items)
	return unix.Sendmsg(socket, []byte{0}, unix.UnixRights(fds...), nil, 0)
}

var errIncomplete = errors.New("a message lacks files: raise the limit of open files")

// receive returns the items of the next message, or EAGAIN.
func receive(socket int) ([]Item, error) {
	files, err := receiveFiles(socket)
	if err != nil {
		return nil, err
	}
	items, err := unpack(files)
	if err != nil {
		for _, f := range files {
			_ = f.Close()
		}
		return nil, err
	}
	_ = files[0].Close()
	return items, nil
}

func receiveFiles(socket int) (files []*os.File, err error) {
	control := make([]byte, unix.CmsgSpace(4*(batchSize+1)))
	_, n, _, _, err := unix.Recvmsg(socket, make([]byte, 1), control, unix.MSG_CMSG_CLOEXEC|unix.MSG_DONTWAIT)
	if err != nil {
		return nil, err
	}
	messages, err := unix.ParseSocketControlMessage(control[:n])
	if err != nil || len(messages) == 0 {
		return nil, err
	}
	fds, err := unix.ParseUnixRights(&messages[0])
	for _, fd := range fds {
		files = append(files, os.NewFile(uintptr(fd), "inherited"))
	}
	return files, err
}

func unpack(files []*os.File) (items []Item, err error) {
	if len(files) == 0 {
		return nil, errIncomplete
	}
	var entries []entry
	if err := json.NewDecoder(io.NewSectionReader(files[0], 0, math.MaxInt64)).Decode(&entries); err != nil {
		return nil, err
	}
	files = files[1:]
	for _, e := range entries {
		item := Item{Name: e.Name, State: e.State}
		if e.HasFile {
			if len(files) == 0 {
				return nil, errIncomplete
			}
			item.File, files = files[0], files[1:]
		}
		items = append(items, item)
	}
	return items, nil
}
