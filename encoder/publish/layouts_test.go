package publish

import (
	"bytes"
	"slices"
	"testing"
)

// FFmpeg makes 5.1(side) of ordinary AC-3. A reader that joins at any frame has to learn that layout.
func TestAACWithALayoutOfItsOwnCanBeDecoded(t *testing.T) {
	t.Parallel()
	st := newTestServer(t, "rtmp", Options{})
	push(t, "rtmp://"+st.addr+"/live/"+secret, testAudio, aacAudio, "-af pan=5.1(side)|FC=c0 -t 2 -f flv")
	media := next(t, st.streams, "stream").media
	if got := probe(t, media[len(media)/188/2*188:], "frame=channels"); len(got) < 20 || slices.ContainsFunc(got, func(n string) bool { return n != "6" }) {
		t.Errorf("the frames of the second half have %q channels", got)
	}
}

func TestEachTrackGetsItsOwnLayout(t *testing.T) {
	config, element := unhex("118004c844002000c400"), unhex("a09908800400188000")
	l := layouts{}
	multitrack := func(kind, track byte, payload []byte) []byte {
		return slices.Concat([]byte{0x95, kind}, []byte("mp4a"), []byte{track}, payload)
	}
	l.complete(multitrack(0, 1, config))
	l.complete([]byte{0xaf, 0, 0x11, 0x90}) // stereo
	if got, want := l.complete(multitrack(1, 1, []byte{9})), multitrack(1, 1, append(element, 9)); !bytes.Equal(got, want) {
		t.Errorf("the frame is %x, want %x", got, want)
	}
	if frame := []byte{0xaf, 1, 9}; !bytes.Equal(l.complete(frame), frame) {
		t.Error("the stereo track has got a layout")
	}
}
