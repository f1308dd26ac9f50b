package subscriber

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"strings"
	"sync"
	"time"

	"weir/internal/transport/web"
)

// How an edge requests the feed from an origin's listener for viewers.
const (
	FeedPath        = "/-/subscribers"
	CredentialField = "Weir-Subscribers-Key"    // has [Keys.Credential]
	CursorField     = "Weir-Subscribers-Cursor" // has the last cursor that the edge received, from any origin
	FeedType        = "application/vnd.weir.subscribers"
	RefusalType     = "application/vnd.weir.refusal" // of a text that says why the origin cannot serve the feed now
	// MaxWait is how long a request waits at most for a change.
	MaxWait = 20 * time.Second
)

// maxFrame bounds a change. The largest is a package, which is one record.
const maxFrame = 4<<20 + 1024

// Errors of [Fetch] and [Decode].
var (
	ErrNoFeed     = errors.New("the server has no subscribers: set subscribers.secret_file on the origin")
	ErrSecret     = errors.New("the origin has another secret: subscribers.secret_file must have the same content on origins and edges")
	ErrUnreadable = errors.New("the feed of subscribers is damaged")
	// ErrStarting is the refusal of an origin that has just started. Edges know it by its text.
	ErrStarting = errors.New("it is still reading its subscribers")
)

// An Op is the kind of a [Change].
type Op byte

// A batch is an optional Reset, any number of changes, and a Commit. Applying a change twice does no harm.
const (
	Reset            Op = 'R' // the batch is all there is: at its Commit it replaces what the edge had
	SetSubscriber    Op = 'S' // Subscriber is new or changed
	RemoveSubscriber Op = 's' // Name is gone
	SetPackage       Op = 'P' // Package is new or changed
	RemovePackage    Op = 'p' // Name is gone
	Commit           Op = 'C' // the edge now has what Cursor stands for

	stamped Op = 'V' // has the Stamp of the next frame
)

// A Change is one frame of the feed. Only the field that its Op names is set.
type Change struct {
	Op         Op
	Subscriber Subscriber
	Package    Package
	Name       string
	Stamp      Stamp // of a subscriber, a package, or the removal of one; zero: it is not known
	// Horizon is set in the Reset of an origin that takes offers.
	Horizon Horizon
	// Cursor stands for the content of a copy, not for a place in one store. So it is valid at every origin of a pair or
	// a fleet, and after restarts. An origin that does not know it sends a Reset.
	Cursor string
}

// Append appends the frame of a change: its Op, the length of the rest, and the rest. Frames can be joined, also in a file.
func (c *Change) Append(dst []byte) []byte {
	body := make([]byte, 0, 256)
	if c.Stamp.Version != 0 {
		dst = appendFrame(dst, stamped, c.Stamp.Append(body))
	}
	switch s := &c.Subscriber; c.Op {
	case SetSubscriber:
		var suspended int64
		if s.Suspended {
			suspended = 1
		}
		body = append(body, s.Hash[:]...)
		for _, n := range [...]int64{s.Created, s.Expires, int64(s.Streams), int64(s.MaxHeight), s.MaxBitrate, suspended} {
			body = binary.AppendVarint(body, n)
		}
		body = append(append(body, s.Name...), 0)
		for _, p := range s.Packages {
			body = append(append(body, p...), 0)
		}
	case SetPackage:
		body, _ = json.Marshal(c.Package) // strings cannot fail
	case RemoveSubscriber, RemovePackage:
		body = append(body, c.Name...)
	case Commit:
		body = append(body, c.Cursor...)
	case Reset:
		body = c.Horizon.append(body)
	}
	return appendFrame(dst, c.Op, body)
}

func appendFrame(dst []byte, op Op, body []byte) []byte {
	return append(binary.AppendUvarint(append(dst, byte(op)), uint64(len(body))), body...)
}

// Decode yields the changes in r, and at most one error: io.ErrUnexpectedEOF if the last frame is cut off. The next
// change overwrites the one before and its slice of packages, but not its strings. Frames of an unknown Op are skipped.
func Decode(r io.Reader) iter.Seq2[*Change, error] {
	return func(yield func(*Change, error) bool) {
		in := bufio.NewReaderSize(r, 16<<10)
		var c Change
		var body []byte
		var stamp Stamp
		for {
			op, err := in.ReadByte()
			if errors.Is(err, io.EOF) {
				return
			}
			known := false
			if err == nil {
				body, err = readBody(in, body)
			}
			if err == nil {
				known, err = c.parse(Op(op), body)
			}
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			if err != nil {
				yield(nil, err)
				return
			}
			c.Stamp = stamp
			stamp = Stamp{}
			if c.Op == stamped {
				stamp = ParseStamp(body)
			}
			if known && !yield(&c, nil) {
				return
			}
		}
	}
}

func readBody(in *bufio.Reader, body []byte) ([]byte, error) {
	size, err := binary.ReadUvarint(in)
	if err != nil {
		return nil, err
	}
	if size > maxFrame {
		return nil, ErrUnreadable
	}
	body = append(body[:0], make([]byte, size)...)
	_, err = io.ReadFull(in, body)
	return body, err
}

func (c *Change) parse(op Op, body []byte) (known bool, _ error) {
	*c = Change{Op: op, Subscriber: Subscriber{Packages: c.Subscriber.Packages[:0]}}
	switch op {
	case SetSubscriber:
		return true, c.Subscriber.parse(body)
	case SetPackage:
		if json.Unmarshal(body, &c.Package) != nil {
			return true, ErrUnreadable
		}
	case RemoveSubscriber, RemovePackage:
		c.Name = string(body)
	case Commit:
		c.Cursor = string(body)
	case Reset:
		c.Horizon = parseHorizon(body)
	default:
		return false, nil
	}
	return true, nil
}

func (s *Subscriber) parse(body []byte) error {
	body = body[copy(s.Hash[:], body):]
	var n [6]int64
	for i := range n {
		value, size := binary.Varint(body)
		if size <= 0 || value < 0 {
			return ErrUnreadable
		}
		n[i], body = value, body[size:]
	}
	s.Created, s.Expires, s.Streams, s.MaxHeight, s.MaxBitrate, s.Suspended = n[0], n[1], int(n[2]), int(n[3]), n[4], n[5] != 0
	name, rest, ok := strings.Cut(string(body), "\x00")
	for s.Name = name; ok && rest != "" && len(s.Packages) < MaxPackages; {
		name, rest, ok = strings.Cut(rest, "\x00")
		s.Packages = append(s.Packages, name)
	}
	if !ok || rest != "" || s.Name == "" || len(s.Name) > MaxName {
		return ErrUnreadable
	}
	return nil
}

// Fetch requests one batch from an origin, and passes its changes to apply as [Decode] yields them. Without a cursor the
// batch starts with a Reset. With the origin's current cursor the request waits for a change, and after [MaxWait] the
// batch is a Commit alone. Fetch returns nil only after a Commit.
func Fetch(ctx context.Context, origin web.Handler, keys *Keys, cursor string, apply func(*Change) error) error {
	req := &web.Request{Method: http.MethodGet, Path: FeedPath, Header: web.NewHeader(CredentialField, keys.Credential()), Blocks: true}
	if cursor != "" {
		req.Header.Add(CursorField, cursor)
	}
	return receive(ctx, origin, req, apply)
}

// receive sends a request, and passes the batch of the response to apply.
func receive(ctx context.Context, origin web.Handler, req *web.Request, apply func(*Change) error) error {
	resp, err := origin.Serve(ctx, req)
	status := web.StatusOf(err)
	if err == nil {
		defer resp.Close()
		status = resp.Status
	}
	switch {
	case status == http.StatusConflict:
		return ErrSecret
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return fmt.Errorf("it answered %d: its access section does not admit this edge", status)
	case status >= http.StatusInternalServerError && err != nil:
		return err
	case err == nil && resp.Get("Content-Type") == RefusalType && resp.Body != nil:
		why, err := web.ReadAll(ctx, resp.Body, 4<<10)
		if string(why) == ErrStarting.Error() {
			return ErrStarting
		}
		return cmp.Or(err, errors.New(string(why)))
	case status >= http.StatusInternalServerError:
		return fmt.Errorf("it answered %d", status)
	case err != nil || status != http.StatusOK || resp.Get("Content-Type") != FeedType || resp.Body == nil:
		return ErrNoFeed
	}
	var body io.Reader
	if arriving, ok := resp.Body.(web.Drainer); ok { // a reader would keep all of it in memory
		out, in := io.Pipe()
		ctx, cancel := context.WithCancel(ctx)
		var draining sync.WaitGroup
		draining.Go(func() {
			_, err := arriving.Drain(ctx, in)
			in.CloseWithError(err)
		})
		defer func() {
			out.Close()
			rest := time.AfterFunc(100*time.Millisecond, cancel) // a body that ends by itself keeps its connection
			draining.Wait()
			rest.Stop()
			cancel()
		}()
		body = out
	} else {
		body = web.NewReader(ctx, resp.Body, 0)
	}
	for c, err := range Decode(body) {
		if err == nil {
			err = apply(c)
		}
		if err != nil || c.Op == Commit {
			return err
		}
	}
	return io.ErrUnexpectedEOF
}
