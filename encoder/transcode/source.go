package transcode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"weir/encoder/ffmpeg"
)

// A Source says where a file is: at Path, or else it is Remote.
type Source struct {
	Name   string // what errors call it; "": the last element of Path
	Path   string
	Remote Remote
}

// A Remote is a file of another machine.
type Remote interface {
	// Open serves the file to one process, by plain HTTP with ranges, at an address that holds no secret. stop returns
	// why the file could not be read.
	Open(ctx context.Context) (address string, size int64, stop func() error, err error)
}

func (s *Source) name() string {
	if s.Path == "" {
		return cmp.Or(s.Name, "the video's file")
	}
	return cmp.Or(s.Name, filepath.Base(s.Path))
}

// An opened source is ready for one process. FFmpeg never learns its name, so the content alone decides what it is.
type opened struct {
	size int64
	file *os.File // nil: it is remote
	url  string
	stop func() error
}

func (s *Source) open(ctx context.Context) (*opened, error) {
	if s.Remote != nil {
		url, size, stop, err := s.Remote.Open(ctx)
		if err != nil {
			return nil, err
		}
		return &opened{size: size, url: url, stop: stop}, nil
	}
	f, err := os.OpenFile(s.Path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe would block
	if err != nil {
		return nil, err
	}
	var info fs.FileInfo
	if info, err = f.Stat(); err == nil && !info.Mode().IsRegular() {
		err = bad("it is not a regular file")
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &opened{size: info.Size(), file: f}, nil
}

func (in *opened) address() string {
	if in.file == nil {
		return in.url
	}
	return ffmpeg.Stdin
}

// access is what a process needs to read the source.
func (in *opened) access() ffmpeg.Access {
	address, _, _ := strings.Cut(strings.TrimPrefix(in.url, "http://"), "/")
	server, _ := netip.ParseAddrPort(address) // a file has none
	return ffmpeg.Access{Port: server.Port()}
}

// args are the last options of the input. All processes probe alike, so that they number the streams alike.
func (in *opened) args() []string {
	protocols := "file"
	if in.file == nil {
		protocols = "http,tcp"
	}
	args := []string{"-protocol_whitelist", protocols, "-format_whitelist", ffmpeg.Containers + ",h264,hevc", "-probesize", "20M", "-analyzeduration", "10M"}
	if in.file == nil {
		args = append(args, "-http_proxy", "none") // anything but a URL overrides the environment
	}
	return append(args, "-i", in.address())
}

// close returns why the source could not be read, which FFmpeg may have taken for its end.
func (in *opened) close() error {
	if in.file == nil {
		return in.stop()
	}
	if err := in.file.Close(); err != nil {
		return fmt.Errorf("close the file: %w", err)
	}
	return nil
}
