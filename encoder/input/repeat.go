package input

import (
	"errors"
	"io"
	"os"
	"slices"
)

// repeats returns the file that weir has to give to FFmpeg over and over; "": none. FFmpeg repeats files by itself,
// but starts a transport stream again behind its first frame, which those after it need.
func (in *Input) repeats() string {
	if (in.Kind == Loop || in.Kind == Slate) && slices.Contains(in.source, "-stream_loop") && isTransportStream(in.FileName()) {
		return in.FileName()
	}
	return ""
}

// isTransportStream reports whether a file is one, with packets of 188 bytes or of 192, as discs have them.
func isTransportStream(name string) bool {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		return false // FFmpeg says why, or waits for it
	}
	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	start := make([]byte, 4+2*192+1)
	if _, err := io.ReadFull(f, start); err != nil {
		return false
	}
	begins := func(first, size int) bool {
		const sync = 0x47
		return start[first] == sync && start[first+size] == sync && start[first+2*size] == sync
	}
	return begins(0, 188) || begins(4, 192)
}

// repeated returns options for a file that weir repeats. FFmpeg takes a jump of less than 10 s for a pause of the
// source. One that may be as short as that would stall where it starts again.
func repeated(name string) []string {
	const tenSeconds = 32 << 20 // at 25 Mbit/s
	if info, err := os.Stat(name); err != nil || info.Size() > tenSeconds {
		return nil
	}
	return []string{"-dts_delta_threshold", "1"}
}

// Repeat writes a file over and over, until that fails.
func Repeat(to io.Writer, name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	for {
		n, err := io.Copy(to, f)
		if err != nil {
			return err
		}
		if n == 0 {
			return errors.New(name + " is empty")
		}
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return err
		}
	}
}
