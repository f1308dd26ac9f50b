package subscriber

import (
	"strconv"
	"strings"

	"weir/internal/protocol/watermark"
)

// An ID stands for one subscriber, whatever their password. A later subscriber of the same name has another.
type ID string

// NewID returns the ID of a subscriber who was created at a time, in Unix seconds.
func NewID(name string, created int64) ID {
	return ID(strconv.FormatInt(created, 10) + " " + Fold(name))
}

// ID returns the subscriber's ID.
func (s *Subscriber) ID() ID { return NewID(s.Name, s.Created) }

// Parts returns the folded name, and the time of creation.
func (id ID) Parts() (key string, created int64) {
	digits, key, _ := strings.Cut(string(id), " ")
	created, _ = strconv.ParseInt(digits, 10, 64) // no subscriber has a malformed ID
	return key, created
}

// ViewerOf returns whom the watermark of a subscriber stands for. The arguments are those of [NewID], or the parts of an ID.
func ViewerOf(name string, created int64) watermark.Viewer {
	return watermark.Viewer{Kind: watermark.Subscriber, Name: Fold(name), Created: created}
}
