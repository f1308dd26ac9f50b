package main

import (
	"bufio"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

const h2loadSays = `TLS Protocol: TLSv1.3
Cipher: TLS_AES_128_GCM_SHA256
Application protocol: h2

requests: 7 total, 9 started, 7 done, 5 succeeded, 2 failed, 1 errored, 0 timeout
                     min         max         mean         sd        +/- sd
req/s           :      50.00      266.10      200.00        2.64    56.25%
`

// A turn has the answers that ended in it, and every failure, also what h2load calls a success.
func TestATurnCountsItsOwnAnswersAndAllFailures(t *testing.T) {
	const log = "0\t200\t9000\n8000\t200\t3000\n12000\t200\t5000\n13000\t404\t100\n14000\t304\t100\n19000\t200\t2000\n"
	begin, end := time.UnixMicro(10000), time.UnixMicro(20000)
	got, err := readH2load(h2loadSays, log, "h2", begin, end)
	want := turn{took: 10 * time.Millisecond, requests: 2, done: spread{P50: 5, P99: 5}, failed: 3, slowest: 0.25}
	if err != nil || got != want {
		t.Errorf("%+v, %v", got, err)
	}
	f := func(said, log, protocol, want string) {
		t.Helper()
		if _, err := readH2load(said, log, protocol, begin, end); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want an error with %q", err, want)
		}
	}
	f(strings.Replace(h2loadSays, "AES_128", "AES_256", 1), log, "h2", "AES_128")
	f(h2loadSays, log, "http/1.1", "http/1.1")
	f(h2loadSays, "12000\t200\n", "h2", "the line")
	f(strings.Replace(h2loadSays, "2 failed", "0 failed", 1), "0\t200\t9000\n", "h2", "no answer")
}

// Each weir is compared with the better peer, never with another weir or a server that failed.
func TestTheRatioIsAgainstTheBestPeerThatAnswered(t *testing.T) {
	costs := func(failed int64, us ...time.Duration) (turns []turn) {
		for _, n := range us {
			turns = append(turns, turn{took: time.Second, requests: 1, cpu: n * time.Microsecond, failed: failed})
		}
		return turns
	}
	got := secureReport([]string{"old", "new", "h2o", "nginx"}, []secureOutcome{
		{"a", [][]turn{costs(0, 40, 40, 40), costs(0, 9, 90, 10), costs(0, 30, 30, 30), costs(0, 20, 20, 20)}},
		// The machine halves its speed between weir's turn and the peers' in the second round.
		{"c", [][]turn{costs(0, 10, 10, 20), costs(0, 10, 10, 20), costs(0, 15, 30, 30), costs(0, 50, 99, 99)}},
		{"b", [][]turn{costs(2, 1, 1), costs(0, 10), costs(1, 1), costs(0, 30)}},
	})
	for _, want := range []string{"| a | 40.0 | 10.0 | 30.0 | 20.0 | 0.50 | 2.00 |\n", "| c | 10.0 | 10.0 | 30.0 | 99.0 | 1.50 | 1.50 |\n",
		"| b | failed | 10.0 | failed | 30.0 | - | 3.00 |\n", " | 4 |\n| b | new"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

// A server that closes silent connections would look frugal.
func TestClosedConnectionsDoNotCountAsHeld(t *testing.T) {
	f := func(h2, closes bool, want string) {
		t.Helper()
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		s.EnableHTTP2 = h2
		s.StartTLS()
		defer s.Close()
		in, goOn := io.Pipe()
		says, out := io.Pipe()
		go func() {
			out.CloseWithError(hold([]string{"-conns=3", "-h2=" + strconv.FormatBool(h2), s.URL}, in, out))
		}()
		lines := bufio.NewReader(says)
		held, _ := lines.ReadString('\n')
		if closes {
			s.CloseClientConnections()
		}
		_ = goOn.Close()
		if alive, err := io.ReadAll(lines); held+string(alive) != want || err != nil {
			t.Errorf("HTTP/2 %v: held %q, then %q, %v", h2, held, alive, err)
		}
	}
	f(false, false, "3\n3\n")
	f(true, false, "3\n3\n")
	f(false, true, "3\n0\n")
	f(true, true, "3\n0\n")
}

func TestTheClockOfAProcessAgreesWithItsUsage(t *testing.T) {
	before := spent()
	got := cpuOf(os.Getpid())
	if after := spent(); got < before-10*time.Millisecond || got > after+10*time.Millisecond || got == 0 {
		t.Errorf("%v, not between %v and %v", got, before, after)
	}
}
