package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"weir/node/system/logqueue"
)

// The log's reader hangs until a node fails, and the lines before that found no room: why it failed is
// in the log all the same, at its end.
func TestTheLogEndsWithWhyTheNodeDid(t *testing.T) {
	read, hangs := io.Pipe()
	text := make(chan string, 1)
	err := serving(env{err: hangs}, logqueue.Options{Bytes: 100}, func(lines *logqueue.Writer) error {
		for i := 0; lines.Lost() == 0; i++ {
			fmt.Fprintf(lines, "line %d\n", i)
		}
		go func() { all, _ := io.ReadAll(read); text <- string(all) }()
		return errors.New("the port is taken")
	})
	_ = hangs.Close()
	if got := <-text; err != exitCode(exitFail) || !strings.HasSuffix(got, "\nweir: the port is taken\n") {
		t.Errorf("%v, and the log is\n%s", err, got)
	}
}
