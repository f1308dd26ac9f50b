package h2

import (
	"slices"
	"sort"
	"time"
)

// A Conn is one connection.
type Conn struct {
	server   *Server
	handler  Handler
	streams  []*Stream // open ones, by id
	turns    turns
	guard    guard
	table    table    // of requests
	repeated repeated // of responses

	control []byte       // frames that go out before all others
	rest    []byte       // the beginning of a frame
	block   *headerBlock // a header that CONTINUATION frames have to complete; nil: none
	partial time.Time    // when block began, or else rest

	window       int64     // bytes that may be sent on all streams together
	streamWindow int64     // of a new stream
	last         uint32    // the highest id that the client has used
	accepted     uint32    // the highest id that was given to the handler
	resets       [8]uint32 // the streams that the server reset last: frames of them may be on their way
	forgotten    uint32    // the highest id that has dropped out of resets
	phase        phase
	leaving      bool // GOAWAY was sent: no stream is opened any more
}

type phase uint8

const (
	awaitsPreface phase = iota
	awaitsSettings
	established
	failed
)

// NewConn returns a connection on which nothing has been said yet.
func (s *Server) NewConn(h Handler) *Conn {
	c := &Conn{server: s, handler: h, window: initialWindow, streamWindow: initialWindow,
		table: table{size: tableSize}, repeated: repeated{most: tableSize}}
	c.control = appendHead(nil, 2*settingSize, frameSettings, 0, 0)
	c.control = appendSetting(c.control, settingMaxStreams, s.Streams)
	// The setting counts 32 bytes more for each field, and a usual request has ten.
	c.control = appendSetting(c.control, settingMaxHeaderList, s.MaxHeader+10*32)
	c.control = appendNumber(c.control, frameWindowUpdate, 0, receiveWindow-initialWindow)
	return c
}

// Streams returns the open streams. The slice is valid until one of them ends.
func (c *Conn) Streams() []*Stream { return c.streams }

// PartialSince returns when the client began a frame or a header that is still incomplete; zero: there is none.
func (c *Conn) PartialSince() time.Time { return c.partial }

// Established reports whether the client has sent its preface and its settings.
func (c *Conn) Established() bool { return c.phase >= established }

// Failed reports whether the connection was ended by an error.
func (c *Conn) Failed() bool { return c.phase == failed }

// Over reports whether the connection has no more to do than to be closed.
func (c *Conn) Over() bool { return c.leaving && len(c.streams) == 0 && len(c.control) == 0 }

// Rest gives back the memory that a connection does not need between requests.
func (c *Conn) Rest() {
	c.table.pack()
	c.repeated.forget()
	if len(c.streams) == 0 {
		c.streams = nil
	}
}

// GoAway tells the client to open no more streams. Those that are open go on.
func (c *Conn) GoAway() {
	if !c.leaving {
		c.leaving = true
		c.control = appendGoAway(c.control, c.accepted, NoError, "")
	}
}

// Fail ends the connection: it resets all streams and ignores whatever the client sends from now on.
func (c *Conn) Fail(e *Error) {
	if c.phase == failed {
		return
	}
	c.phase, c.leaving, c.rest, c.block, c.partial = failed, true, nil, nil, time.Time{}
	c.control = appendGoAway(c.control, c.accepted, e.Code, e.Reason)
	for len(c.streams) > 0 {
		c.lose(c.streams[len(c.streams)-1])
	}
}

// Abort ends a stream whose response is not complete. The client cannot take it for complete.
func (c *Conn) Abort(s *Stream, code Code) {
	c.reset(s.id, code)
	c.remove(s)
	c.server.free(s)
}

func (c *Conn) reset(id uint32, code Code) {
	c.control = appendNumber(c.control, frameReset, id, uint32(code))
	c.forgotten = max(c.forgotten, c.resets[len(c.resets)-1])
	copy(c.resets[1:], c.resets[:])
	c.resets[0] = id
}

// ignores reports whether frames of a closed stream are no fault of the client: "An endpoint MUST
// minimally process and then discard any frames it receives in this state" (RFC 9113 section 5.1).
func (c *Conn) ignores(id uint32) bool {
	return slices.Contains(c.resets[:], id) || id <= c.forgotten || c.leaving && id > c.accepted
}

// idle reports whether a stream was never opened. Even ones are the server's, which opens none.
func (c *Conn) idle(id uint32) bool { return id > c.last || id%2 == 0 }

// index returns where in c.streams the stream is, or would be.
func (c *Conn) index(id uint32) int {
	return sort.Search(len(c.streams), func(i int) bool { return c.streams[i].id >= id })
}

// stream returns an open stream, or nil.
func (c *Conn) stream(id uint32) *Stream {
	if i := c.index(id); i < len(c.streams) && c.streams[i].id == id {
		return c.streams[i]
	}
	return nil
}

func (c *Conn) add(id uint32) (s *Stream) {
	if n := len(c.server.spare); n > 0 {
		s, c.server.spare = c.server.spare[n-1], c.server.spare[:n-1]
	} else {
		s = new(Stream)
	}
	s.id, s.window = id, c.streamWindow
	c.streams, c.accepted = append(c.streams, s), id
	return s
}

func (c *Conn) remove(s *Stream) {
	c.turns.move(s, unqueued)
	i := c.index(s.id)
	c.streams = slices.Delete(c.streams, i, i+1)
}

// lose ends a stream that the handler would have gone on with.
func (c *Conn) lose(s *Stream) {
	c.remove(s)
	c.handler.Reset(s)
	c.server.free(s)
}

func (s *Server) free(stream *Stream) {
	*stream = Stream{}
	if len(s.spare) < maxSpare {
		s.spare = append(s.spare, stream)
	}
}
