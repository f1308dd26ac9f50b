package logqueue

import (
	"bytes"
	"errors"
	"syscall"
	"time"
)

const (
	// piece is how much is written at once, if no line is longer: a pipe takes so much as a whole
	// (PIPE_BUF), never mixed with what others write to it.
	piece = 4096
	// again is for how long a reader that is gone may come back and miss nothing.
	again = time.Second
	// full is how long to wait where a write says that there is no room.
	full = 10 * time.Millisecond
	// kept is how much memory stays for the next lines.
	kept = 64 << 10
)

// writeOut writes what waits, until nothing does.
func (w *Writer) writeOut(done chan struct{}) {
	defer close(done)
	var untold int64 // lines that were lost, and the reader does not know yet
	for {
		if untold > 0 {
			var line bytes.Buffer
			if w.torn {
				line.WriteByte('\n')
			}
			w.o.Lost(&line, untold)
			if w.write(line.Bytes()) != nil {
				n, end := w.drop()
				untold += n
				if end {
					return
				}
				continue
			}
		}
		lines, missed := w.next()
		if len(lines) == 0 && missed == 0 {
			return
		}
		untold = missed + w.count(w.write(lines))
	}
}

// next returns the lines that wait, and how many are missing after them. When there are none
// the goroutine is over.
func (w *Writer) next() (lines []byte, missed int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queue, w.busy, missed, w.missed = w.busy[:0], w.queue, w.missed, 0
	if len(w.busy) == 0 && missed == 0 {
		w.writingOut = nil
		w.moved.Store(0)
		if cap(w.queue)+cap(w.busy) > kept {
			w.queue, w.busy = nil, nil
		}
	}
	return w.busy, missed
}

// drop gives up what came while the reader was gone, and returns how many lines that is. At the
// end the goroutine is over.
func (w *Writer) drop() (n int64, end bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n = linesOf(w.queue)
	w.lost += n
	n += w.missed
	w.queue, w.missed = w.queue[:0], 0
	if w.closed {
		w.writingOut = nil
	}
	return n, w.closed
}

// count counts lines that could not be written as lost.
func (w *Writer) count(lines []byte) int64 {
	n := linesOf(lines)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lost += n
	return n
}

func linesOf(text []byte) int64 {
	n := int64(bytes.Count(text, []byte{'\n'}))
	if n == 0 && len(text) > 0 {
		n = 1
	}
	return n
}

// write writes text, and returns what of it could not be: after an error it tries once more.
func (w *Writer) write(text []byte) (rest []byte) {
	failed := false
	said := true // that there is trouble, perhaps by the write before
	for len(text) > 0 {
		n, err := w.o.To.Write(text[:whole(text)])
		if n > 0 {
			w.torn, failed = text[n-1] != '\n', false
			text = text[n:]
			w.move()
		}
		noRoom := errors.Is(err, syscall.EAGAIN)
		if noRoom {
			err = nil
		}
		if troubled := err != nil; troubled || said {
			w.mu.Lock()
			w.trouble, said = err, troubled
			w.mu.Unlock()
		}
		switch {
		case noRoom:
			time.Sleep(full)
		case err == nil:
		case failed || !w.pause():
			return text
		default:
			failed = true
		}
	}
	return nil
}

// whole returns the length of the lines at the beginning of text that are one piece, or of the
// first if that is longer.
func whole(text []byte) int {
	if len(text) <= piece {
		return len(text)
	}
	if end := bytes.LastIndexByte(text[:piece], '\n'); end >= 0 {
		return end + 1
	}
	if end := bytes.IndexByte(text, '\n'); end >= 0 {
		return end + 1
	}
	return len(text)
}

// move notes that something was written.
func (w *Writer) move() { w.moved.Store(1 + int64(time.Since(w.born))) }

// pause waits for a reader that is gone, and reports whether to try again: not at the end.
func (w *Writer) pause() bool {
	t := time.NewTimer(again)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-w.closing:
		return false
	}
}
