package jobs

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// maxFiles bounds the files of a folder: ten hours of a dozen renditions in segments of a second.
const maxFiles = 500_000

const tarBlock = 512

var errChanged = errors.New("it has changed while it was read")

// A Source is a file or a folder as it was at one moment. A folder is sent as a tar archive without its hidden files,
// which has the same bytes each time, so that an upload can go on. Nothing outside a folder is read.
type Source struct {
	path        string
	Folder      bool
	Size        int64  // of what is sent
	Fingerprint string // changes with the name, size or time of any file

	files     []sourceFile // of a folder
	landmarks []landmark
}

type sourceFile struct {
	name string // within the folder, with slashes
	size int64
	from string // the path within the folder that has its bytes
	link string // instead of from: the target of a symbolic link that is sent as one
}

// NewSource looks at a file or folder. It reads no file.
func NewSource(path string) (*Source, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	s, sum := &Source{path: path, Folder: info.IsDir(), Size: info.Size()}, sha256.New()
	switch {
	case s.Folder:
		if err := s.walk(sum); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	case info.Mode().IsRegular():
		s.Fingerprint = fingerprintOf(info.Size(), info.ModTime().UnixNano())
		return s, nil
	default:
		return nil, fmt.Errorf("%s is neither a file nor a folder", path)
	}
	s.Fingerprint = hex.EncodeToString(sum.Sum(nil)[:16])
	return s, nil
}

// fingerprintOf returns the fingerprint of a file. It stays when the file is renamed or moved.
func fingerprintOf(size, modified int64) string {
	sum := sha256.Sum256(fmt.Appendln(nil, size, modified))
	return hex.EncodeToString(sum[:16])
}

// walk finds the files of a folder, and writes to sum what identifies them.
func (s *Source) walk(sum io.Writer) error {
	dir, err := filepath.Abs(s.path)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return err
	}
	s.Size = 2 * tarBlock
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		hidden := name != "." && strings.HasPrefix(e.Name(), ".")
		if !hidden && err == nil && (e.IsDir() || isPlaylist(name)) {
			s.landmarks = append(s.landmarks, landmark{name, inodeOf(filepath.Join(dir, name))})
		}
		switch {
		case hidden && e.IsDir():
			return fs.SkipDir
		case hidden || err != nil || e.IsDir():
			return err
		case len(s.files) == maxFiles:
			return fmt.Errorf("it has more than %d files", maxFiles)
		}
		f, info, err := fileOf(dir, name, e)
		if err != nil || f.link == "" && !info.Mode().IsRegular() {
			return err
		}
		header, err := f.header()
		s.files, s.Size = append(s.files, f), s.Size+int64(len(header))+f.size+f.padding()
		fmt.Fprintf(sum, "%q %d %d\n", name, f.size, info.ModTime().UnixNano())
		return err
	})
}

func isPlaylist(name string) bool { return strings.EqualFold(filepath.Ext(name), ".m3u8") }

// fileOf returns how to send an entry of dir, which is an absolute path without links. A link to a file within dir
// is sent as that file, which may be hidden. Any other link is sent as a link, and the library refuses one that leads
// out if the video needs it.
func fileOf(dir, name string, e fs.DirEntry) (sourceFile, fs.FileInfo, error) {
	info, err := e.Info()
	if err != nil {
		return sourceFile{}, nil, err
	}
	if info.Mode()&fs.ModeSymlink == 0 {
		return sourceFile{name: name, size: info.Size(), from: name}, info, nil
	}
	path := filepath.Join(dir, name)
	target, _ := filepath.EvalSymlinks(path) // "" is not within dir
	if from, err := filepath.Rel(dir, target); err == nil && filepath.IsLocal(from) {
		if info, err := os.Stat(target); err == nil && info.Mode().IsRegular() {
			return sourceFile{name: name, size: info.Size(), from: from}, info, nil
		}
		link, err := filepath.Rel(filepath.Dir(path), target)
		return sourceFile{name: name, link: filepath.ToSlash(link)}, info, err
	}
	link, err := os.Readlink(path)
	return sourceFile{name: name, link: filepath.ToSlash(link)}, info, err
}

func (f sourceFile) header() ([]byte, error) {
	h := &tar.Header{Typeflag: tar.TypeReg, Name: f.name, Size: f.size, Mode: 0o644, Linkname: f.link}
	if f.link != "" {
		h.Typeflag = tar.TypeSymlink
	}
	var b bytes.Buffer
	err := tar.NewWriter(&b).WriteHeader(h)
	return b.Bytes(), err
}

func (f sourceFile) padding() int64 { return -f.size & (tarBlock - 1) }

// Check returns an error if the source cannot be a video, as far as names and sizes tell.
func (s *Source) Check() error {
	if s.Size == 0 {
		return fmt.Errorf("%s is empty", s.path)
	}
	for _, f := range s.files {
		if !strings.Contains(f.name, "/") && isPlaylist(f.name) {
			return nil
		}
	}
	if s.Folder {
		return fmt.Errorf("%s has no playlist (.m3u8): a folder is taken as one video in HLS here, and vod.library takes folders of videos", s.path)
	}
	return nil
}

// Send writes the source from offset on. It keeps back the last byte if the source has changed, so that the receiver
// never has all of a mixture.
func (s *Source) Send(w io.Writer, offset int64) error {
	out := &skipper{w, offset, os.Open}
	if s.Folder {
		root, err := os.OpenRoot(s.path) // a file may have become a link since the walk
		if err != nil {
			return err
		}
		defer root.Close()
		out.open = root.Open
	} else if err := out.file(s.path, 0, s.Size-1); err != nil {
		return err
	}
	for _, f := range s.files {
		header, err := f.header()
		if err == nil {
			err = out.bytes(header)
		}
		if err == nil {
			err = out.file(f.from, 0, f.size)
		}
		if err == nil {
			err = out.bytes(make([]byte, f.padding()))
		}
		if err != nil {
			return err
		}
	}
	if now, err := NewSource(s.path); err != nil {
		return err
	} else if now.Fingerprint != s.Fingerprint {
		return fmt.Errorf("%s: %w", s.path, errChanged)
	}
	if s.Folder {
		return out.bytes(make([]byte, 2*tarBlock))
	}
	return out.file(s.path, s.Size-1, 1)
}

// A skipper writes all but the first bytes that it is given, and does not read those.
type skipper struct {
	to   io.Writer
	skip int64
	open func(name string) (*os.File, error)
}

// skipped returns how many of the next n bytes are left out.
func (s *skipper) skipped(n int64) int64 {
	n = min(n, s.skip)
	s.skip -= n
	return n
}

func (s *skipper) bytes(p []byte) (err error) {
	p = p[s.skipped(int64(len(p))):]
	if len(p) > 0 {
		_, err = s.to.Write(p)
	}
	return err
}

func (s *skipper) file(name string, offset, n int64) error {
	skipped := s.skipped(n)
	if skipped == n {
		return nil
	}
	f, err := s.open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.CopyN(s.to, io.NewSectionReader(f, offset+skipped, n-skipped), n-skipped)
	if err == io.EOF {
		return fmt.Errorf("%s: %w", name, errChanged)
	}
	return err
}
