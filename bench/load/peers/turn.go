package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"weir/bench/fixture/commandauth"
)

// settle is how long h2load runs before a turn begins: handshakes and first answers are not measured.
const settle = 300 * time.Millisecond

// overtime is how long h2load may run beyond its turn. On a busy machine it sometimes never stops.
const overtime = 30 * time.Second

// A turn is what was measured of one server over TLS, in a span of time during which h2load asked it.
type turn struct {
	took       time.Duration
	cpu        time.Duration // of the server
	requests   int64         // whose answer ended in the turn
	received   int64         // bytes that the client read in the turn, with those of TLS
	done       spread        // milliseconds to the last byte, of each of those requests
	failed     int64         // also before and after the turn
	slowest    float64       // requests of the connection that had the fewest, as a part of the mean
	clientBusy float64       // part of the time
}

func (t turn) perRequest() float64 { return t.cpu.Seconds() * 1e6 / float64(max(t.requests, 1)) }

func (t turn) perGigabyte() float64 { return t.cpu.Seconds() * 1e9 / float64(max(t.received, 1)) }

// h2load has h2load ask a server, and measures a turn of d. It speaks HTTP/1.1 as well, since it logs
// every request and offers the cipher that it is told to; wrk does neither.
func (o *options) h2load(s *server, c secureCell, d time.Duration) (turn, error) {
	log := filepath.Join(s.cmd.Dir, "h2load.log")
	defer os.Remove(log)
	how, protocol := "--h1", "http/1.1"
	if c.streams > 0 {
		how, protocol = "-m"+strconv.Itoa(c.streams), "h2"
	}
	ctx, cancel := context.WithTimeout(context.Background(), settle+d+overtime)
	defer cancel()
	// Its clock starts later than ours, so it still asks when the turn ends.
	cmd := exec.CommandContext(ctx, "taskset", "-c", o.clientCPUs, "h2load", "-t1", "-c"+strconv.Itoa(c.conns), how, "--tls13-ciphers=TLS_AES_128_GCM_SHA256",
		fmt.Sprintf("-D%dms", (settle+d).Milliseconds()+10), "--log-file="+log, "https://"+s.secure+s.prefix+c.path)
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	pids, started := family(s.cmd.Process.Pid), time.Now()
	if err := cmd.Start(); err != nil {
		return turn{}, err
	}
	time.Sleep(time.Until(started.Add(settle)))
	begin, server, client := time.Now(), cpuOf(pids...), cpuOf(cmd.Process.Pid)
	received := bytesRead(cmd.Process.Pid)
	time.Sleep(time.Until(started.Add(settle + d)))
	received = bytesRead(cmd.Process.Pid) - received
	end, server, client := time.Now(), cpuOf(pids...)-server, cpuOf(cmd.Process.Pid)-client
	var t turn
	var lines []byte
	err := cmd.Wait()
	if ctx.Err() != nil {
		err = fmt.Errorf("still running %v after its turn; measure on an idle machine", overtime)
	}
	if err == nil {
		lines, err = os.ReadFile(log)
	}
	if err == nil {
		t, err = readH2load(said.String(), string(lines), protocol, begin, end)
	}
	if err != nil {
		return t, fmt.Errorf("%s, %s: h2load: %w\n%s%s", s.name, c.name, err, tail(said.String()), tail(s.said.String()))
	}
	t.cpu, t.received, t.clientBusy = server, received, client.Seconds()/t.took.Seconds()
	return t, nil
}

// bytesRead returns how many bytes a process has read, or 0 if the kernel does not say.
func bytesRead(pid int) (n int64) {
	if text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid)); err == nil {
		_, _ = fmt.Sscanf(string(text), "rchar: %d", &n)
	}
	return n
}

// readH2load reads what h2load said, and from its log the requests whose answers ended between
// begin and end.
func readH2load(said, log, protocol string, begin, end time.Time) (t turn, err error) {
	for _, must := range []string{"TLS Protocol: TLSv1.3\n", "Cipher: TLS_AES_128_GCM_SHA256\n", "Application protocol: " + protocol + "\n"} {
		if !strings.Contains(said, must) {
			return t, fmt.Errorf("its output has no %q", must)
		}
	}
	failed, err := find(said, `succeeded, (\d+) failed`) // errors and timeouts are among them
	if err != nil {
		return t, err
	}
	rates, err := find(said, `req/s +: +([\d.]+) +[\d.]+ +([\d.]+)`)
	if err != nil {
		return t, err
	}
	if rates[1] > 0 {
		t.slowest = rates[0] / rates[1]
	}
	t.failed, t.took = int64(failed[0]), end.Sub(begin)
	var done []float64
	for line := range strings.Lines(log) { // "START STATUS TOOK", by tabs, in microseconds
		first, rest, _ := strings.Cut(strings.TrimSpace(line), "\t")
		status, last, _ := strings.Cut(rest, "\t")
		start, err1 := strconv.ParseInt(first, 10, 64)
		took, err2 := strconv.ParseInt(last, 10, 64)
		switch at := time.UnixMicro(start + took); {
		case err1 != nil || err2 != nil:
			return t, fmt.Errorf("its log has the line %q", line)
		case status == "200" && !at.Before(begin) && at.Before(end):
			done = append(done, float64(took)/1000)
		case status != "200" && (status[0] == '2' || status[0] == '3'): // h2load calls these a success
			t.failed++
		}
	}
	t.requests, t.done = int64(len(done)), spreadOf(done)
	if t.requests == 0 && t.failed == 0 {
		return t, fmt.Errorf("no answer came in %v", t.took)
	}
	return t, nil
}

// find returns the numbers that re finds in a client's output.
func find(text, re string) ([]float64, error) {
	m := regexp.MustCompile(re).FindStringSubmatch(text)
	if m == nil {
		return nil, fmt.Errorf("its output has no %q", re)
	}
	var all []float64
	for _, s := range m[1:] {
		n, err := strconv.ParseFloat(s, 64)
		if err != nil {
			return nil, err
		}
		all = append(all, n)
	}
	return all, nil
}

// profile writes a CPU profile of a weir under the load of a cell, if -profile asks for one. It takes
// turns of its own, since profiling costs time.
func (o *options) profile(s *server, c secureCell, each time.Duration) error {
	const seconds = 8
	if o.profiles == "" || isPeer(s.name) {
		return nil
	}
	fetched := make(chan error, 1)
	file := filepath.Join(o.profiles, strings.Trim(regexp.MustCompile(`[^\w.]+`).ReplaceAllString(s.name+" "+c.name, "-"), "-")+".pprof")
	go func() {
		fetched <- download(fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", s.admin, seconds), file)
	}()
	for len(fetched) == 0 {
		if _, err := o.h2load(s, c, each); err != nil {
			return err
		}
	}
	if err := <-fetched; err != nil {
		return fmt.Errorf("profile %s: %w", s.name, err)
	}
	fmt.Fprintln(os.Stderr, "go tool pprof -top", file)
	return nil
}

func download(url, file string) error {
	resp, err := commandauth.Get(&http.Client{Timeout: time.Minute}, url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", resp.Status, tail(string(body)))
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, body, 0o644)
}
