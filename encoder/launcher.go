package encoder

import (
	"context"
	"sync"
	"sync/atomic"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
)

// A launcher starts the FFmpeg processes that read or encode an input, and remembers the one that read it last. Any
// goroutine may use it.
type launcher struct {
	in     *input.Input
	tools  *ffmpeg.Tools
	limits *ffmpeg.Limits

	converts atomic.Bool // the reader encodes the video

	mu     sync.Mutex      // guards the rest
	reader *ffmpeg.Process // the latest, also after it failed
	args   []string
}

// start starts an FFmpeg whose messages hide the input's secrets.
func (l *launcher) start(o ffmpeg.Options) (*ffmpeg.Process, error) {
	o.Program = l.tools.Program
	o.Sandbox = l.tools.Sandbox
	o.Secrets = append(o.Secrets, l.in.Unshown()...)
	o.Limits = l.limits
	return ffmpeg.Start(o)
}

// startReader starts an FFmpeg that reads the input as it is opened this time, and shows it in the status, with the
// input in the place of the script or the gateway that stands for it. The caller closes the opening.
func (l *launcher) startReader(ctx context.Context, in *input.Input, o ffmpeg.Options) (*ffmpeg.Process, *input.Opening, error) {
	shown := o.Args
	o.Secrets = in.Unshown() // a pointer file may have led to others
	opening, err := in.Open(ctx, &o)
	if err != nil {
		return nil, nil, err
	}
	proc, err := l.start(o)
	if err != nil {
		opening.Close()
		return nil, nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reader = proc
	l.args = shown
	return proc, opening, nil
}

// forgetReader removes the reader from the status.
func (l *launcher) forgetReader() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reader = nil
}

// report returns the reader's command, and its last warnings and errors; nil: there is no reader.
func (l *launcher) report() (command, said []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reader == nil {
		return nil, nil
	}
	return commandOf(l.reader, l.args, l.in), l.reader.Messages()
}

// beginConverting records that the reader encodes the video, which counts against the machine's capacity.
func (l *launcher) beginConverting() { l.converts.Store(true) }

func (l *launcher) endConverting()     { l.converts.Store(false) }
func (l *launcher) isConverting() bool { return l.converts.Load() }
