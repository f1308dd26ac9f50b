package adapter

import (
	"net/http"
	"strconv"
	"strings"
	"sync"

	"weir/internal/transport/web"
)

// MaxInterim is how many interim answers one exchange may have.
const MaxInterim = 16

// An interim passes interim answers to the client while its handler works. Who
// hands them in never waits for the client: a goroutine writes them, which ends
// with the last of them.
type interim struct {
	w InterimWriter

	mu      sync.Mutex // guards what follows
	queue   []interimAnswer
	left    int  // how many more there may be
	writing bool // the goroutine runs
	over    bool // the answer itself is on its way
	written sync.WaitGroup
}

type interimAnswer struct {
	status int
	h      web.Header
}

// An InterimWriter writes one interim answer at a time to the client.
type InterimWriter interface {
	SendInterim(status int, h *web.Header) error
}

// used reports whether there was an interim answer.
func (i *interim) used() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.left != MaxInterim
}

// inform is what the handler calls: web.Request.Inform.
func (i *interim) inform(status int, h *web.Header) {
	if !web.IsInterim(status) {
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.over || i.left == 0 {
		return
	}
	i.left--
	i.queue = append(i.queue, interimAnswer{status, h.Clone()})
	if !i.writing {
		i.writing = true
		i.written.Go(i.run)
	}
}

func (i *interim) run() {
	for {
		i.mu.Lock()
		if len(i.queue) == 0 {
			i.writing = false
			i.mu.Unlock()
			return
		}
		next := i.queue[0]
		i.queue = i.queue[1:]
		i.mu.Unlock()
		if i.w.SendInterim(next.status, &next.h) != nil {
			i.mu.Lock()
			i.over, i.queue, i.writing = true, nil, false
			i.mu.Unlock()
			return
		}
	}
}

// end is called when the handler has returned. What came before is out then,
// and what comes later goes nowhere.
func (i *interim) end() {
	i.mu.Lock()
	i.over = true
	i.mu.Unlock()
	i.written.Wait()
}

// InterimFields calls add for each field of an interim answer that goes on the wire.
func InterimFields(h *web.Header, add func(name, value string)) {
	connection := h.Joined("Connection")
	for f := range h.All() {
		if !web.IsHopByHop(f.Name) && !strings.EqualFold(f.Name, "Content-Length") && f.Valid() && !(connection != "" && web.HasToken(connection, f.Name)) {
			add(f.Name, f.Value)
		}
	}
}

// AppendInterim appends an interim answer as HTTP/1.1 has it.
func AppendInterim(b []byte, status int, h *web.Header) []byte {
	b = append(b, "HTTP/1.1 "+strconv.Itoa(status)+" "+http.StatusText(status)+"\r\n"...)
	InterimFields(h, func(name, value string) { b = append(b, name+": "+value+"\r\n"...) })
	return append(b, "\r\n"...)
}
