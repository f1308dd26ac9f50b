package wire

import (
	"syscall"

	"weir/internal/web"
	"weir/internal/wire/adapter"
)

// woken goes on with a pending request whose handler has called back.
func (l *loop) woken(t *exchange) {
	resp, ok := l.tryAnswer(t)
	if !ok {
		l.ask(t)
		return
	}
	t.pending, t.stage = nil, sending
	l.answer(t, adapter.Sane(&t.Record, resp, nil))
}

func (l *loop) tryAnswer(t *exchange) (resp *web.Response, ok bool) {
	defer func() {
		if v := recover(); v != nil {
			t.Caught(v)
			t.closes, resp, ok = true, web.ErrorResponse(adapter.ErrPanic), true
		}
	}()
	return t.pending.TryAnswer()
}

// giveUp cancels a request that is still pending when its exchange ends.
func (l *loop) giveUp(t *exchange) {
	if t.pending == nil {
		return
	}
	defer func() {
		if v := recover(); v != nil {
			t.Caught(v)
		}
	}()
	pending := t.pending
	t.pending = nil
	pending.Cancel()
}

// sayEarly sends an interim answer. What the client does not take now goes out with the answer.
func (l *loop) sayEarly(t *exchange, text []byte) {
	if t.c.exchange != t || t.stage != waiting && t.stage != asking {
		return
	}
	n, errno := 0, syscall.Errno(0)
	if len(t.head) == 0 {
		n, errno = transmit(t.c.fd, text, nil)
	}
	switch errno {
	case 0:
		t.Sent(int64(n))
	case syscall.EAGAIN, syscall.EINTR:
		n = 0
	default:
		l.sever(t)
		return
	}
	t.head = append(t.head, text[n:]...)
}
