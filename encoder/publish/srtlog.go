package publish

import (
	"errors"
	"net/netip"

	srt "github.com/datarhei/gosrt"
)

// An srtLog takes from the library's debug log what it reports nowhere else: the clients that it refuses by itself,
// though not their addresses.
type srtLog struct{ *SRT }

const badHandshake = "handshake:recv:error"

// ownPort is the advice for an encoder that cannot use the listener.
const ownPort = "give the channel the input srt://:PORT, which takes any caller on a port of its own"

// HasTopic implements [srt.Logger].
func (srtLog) HasTopic(topic string) bool { return topic == badHandshake }

// Print implements [srt.Logger].
func (l srtLog) Print(topic string, _ uint32, _ int, message func() string) {
	if !l.HasTopic(topic) {
		return
	}
	why := message()
	if why == "not all required flags are set" {
		why = "the client has turned off SRT's tlpktdrop, nakreport or tsbpd: turn them on, or " + ownPort
	}
	l.refused(&refusal{reasonHandshake, errors.New(why)}, netip.AddrPort{})
}

// Listen implements [srt.Logger].
func (srtLog) Listen() <-chan srt.Log { return nil }

// Close implements [srt.Logger].
func (srtLog) Close() {}
