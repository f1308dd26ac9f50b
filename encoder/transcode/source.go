package transcode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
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
	// Open serves the file to one process, by plain HTTP with ranges, on loopback. The server takes the login in the
	// address, if that has one, also as a proxy. stop returns why the file could not be read.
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
	url  url.URL
	stop func() error
}

func (s *Source) open(ctx context.Context) (*opened, error) {
	if s.Remote != nil {
		address, size, stop, err := s.Remote.Open(ctx)
		if err != nil {
			return nil, err
		}
		u, err := url.Parse(address)
		if err != nil {
			return nil, errors.Join(errors.New("the file's relay has no URL"), stop())
		}
		return &opened{size: size, url: *u, stop: stop}, nil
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
		return "http://" + in.url.Host + in.url.RequestURI()
	}
	return ffmpeg.Stdin
}

// access is what a process needs to read the source.
func (in *opened) access() ffmpeg.Access {
	server, _ := netip.ParseAddrPort(in.url.Host) // a file has none
	return ffmpeg.Access{Port: server.Port()}
}

// environment has the login for a remote source, as that for a proxy, since all users can read a process's arguments.
func (in *opened) environment() []string {
	if in.url.User == nil {
		return nil
	}
	return []string{"http_proxy=" + in.url.String()}
}

// args are the last options of the input. All processes probe alike, so that they number the streams alike.
func (in *opened) args() []string {
	protocols := "file"
	if in.file == nil {
		protocols = "http,tcp"
	}
	args := []string{"-protocol_whitelist", protocols, "-format_whitelist", ffmpeg.Containers + ",h264,hevc", "-probesize", "20M", "-analyzeduration", "10M"}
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
