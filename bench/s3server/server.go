// Package s3server runs a real S3 server for tests: versitygw, on a directory and on loopback.
//
// A test can kill it and start it again at the same address, with the objects that it had.
package s3server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/testport"
	"weir/bench/tier"
)

// What each server has.
const (
	Bucket    = "media"
	AccessKey = "WEIRTESTACCESSKEY"
	SecretKey = "weir/test+secret/that-no-log-may-show"
)

// ProgramKey is the environment variable that may name versitygw, for tests that cannot build it.
const ProgramKey = "WEIR_VERSITYGW"

// patience is how long a server may take to listen.
const patience = time.Minute

// Options say how a server differs from the usual one.
type Options struct {
	Address           string // "": a free port of 127.0.0.1
	Region            string // "": us-east-1
	CertFile, KeyFile string // for HTTPS, by absolute paths
	ReadOnly          bool   // it refuses all that writes
}

// A Server is versitygw with one bucket. Its methods are for one goroutine at a time.
type Server struct {
	URL             string // the endpoint
	Dir             string // holds the objects of Bucket as files
	CredentialsFile string // has the keys as its profile "default"

	t       testing.TB
	address string
	command []string
	log     string
	process *os.Process   // nil: it is killed
	ended   chan struct{} // closed when process has ended
}

// Program returns the path of versitygw. If the repository lacks it, Program builds it, which takes minutes.
func Program(t testing.TB) string {
	t.Helper()
	if program := os.Getenv(ProgramKey); program != "" {
		return program
	}
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		script := filepath.Join(dir, ".ci", "versitygw")
		if _, err := os.Stat(script); err != nil {
			continue
		}
		var complaints strings.Builder
		cmd := exec.Command(script)
		cmd.Stderr = &complaints
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, &complaints)
		}
		return strings.TrimSpace(string(out))
	}
	t.Fatalf("the working directory is outside the repository: name versitygw in %s (%v)", ProgramKey, err)
	return ""
}

// Start runs the usual server until the test ends.
func Start(t testing.TB) *Server {
	t.Helper()
	return StartWith(t, Options{})
}

// StartWith runs a server until the test ends. It leaves the test out of make test, which lacks versitygw.
func StartWith(t testing.TB, o Options) *Server {
	t.Helper()
	tier.Long(t)
	program, dir := Program(t), t.TempDir()
	data, sidecar := filepath.Join(dir, "data"), filepath.Join(dir, "sidecar")
	s := &Server{t: t, address: o.Address, Dir: filepath.Join(data, Bucket),
		CredentialsFile: filepath.Join(dir, "credentials"), log: filepath.Join(dir, "log")}
	keys := fmt.Sprintf("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n", AccessKey, SecretKey)
	s.must(errors.Join(os.MkdirAll(s.Dir, 0o755), os.Mkdir(sidecar, 0o755), os.WriteFile(s.CredentialsFile, []byte(keys), 0o600)))
	if s.address == "" {
		s.address = testport.Loopback(t, 1)()
	}
	s.URL = "http://" + s.address
	s.command = []string{program, "--quiet", "--keep-alive", "--port", s.address, "--region", cmp.Or(o.Region, "us-east-1")}
	if o.CertFile != "" {
		s.URL = "https://" + s.address
		s.command = append(s.command, "--cert", o.CertFile, "--key", o.KeyFile)
	}
	if o.ReadOnly {
		s.command = append(s.command, "--readonly")
	}
	s.command = append(s.command, "posix")
	if !hasAttributes(data) {
		s.command = append(s.command, "--sidecar", sidecar)
	}
	s.command = append(s.command, data)
	t.Cleanup(s.Kill)
	s.Restart()
	return s
}

func (s *Server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("S3 server: %v", err)
	}
}

// Config returns the value of store.s3 for this server, as one line of YAML.
func (s *Server) Config() string {
	return fmt.Sprintf("{endpoint: %q, bucket: %s, credentials_file: %q}", s.URL, Bucket, s.CredentialsFile)
}

// Kill ends the server by SIGKILL, and waits until it is gone. Connections are refused from then on.
func (s *Server) Kill() {
	s.t.Helper()
	if s.process == nil {
		return
	}
	if err := s.process.Kill(); !errors.Is(err, os.ErrProcessDone) {
		s.must(err)
	}
	<-s.ended
	s.process = nil
}

// Restart kills the server if it runs, starts it, and waits until it listens.
func (s *Server) Restart() {
	s.t.Helper()
	s.Kill()
	log, err := os.Create(s.log)
	s.must(err)
	defer log.Close()
	cmd := exec.Command(s.command[0], s.command[1:]...)
	cmd.Env = []string{"ROOT_ACCESS_KEY_ID=" + AccessKey, "ROOT_SECRET_ACCESS_KEY=" + SecretKey}
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, endsWithTest()
	s.must(cmd.Start())
	ended := make(chan struct{})
	s.process, s.ended = cmd.Process, ended
	go func() {
		_ = cmd.Wait() // it is killed, or its log says why it ended
		close(ended)
	}()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for {
		if c, err := new(net.Dialer).DialContext(ctx, "tcp", s.address); err == nil {
			s.must(c.Close())
			return
		}
		select {
		case <-time.After(10 * time.Millisecond):
			continue
		case <-ended:
		case <-ctx.Done():
		}
		text, err := os.ReadFile(s.log)
		s.t.Fatalf("the S3 server does not listen on %s (%v):\n%s", s.address, err, text)
	}
}

// Keys returns the keys of the objects in the bucket. It reads the directory, so the server may be dead.
func (s *Server) Keys() (keys []string) {
	s.t.Helper()
	s.must(fs.WalkDir(os.DirFS(s.Dir), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENOTDIR): // deleted meanwhile
		case err != nil:
			return err
		case name != "." && strings.HasPrefix(e.Name(), "."): // the server's own, or a probe
			if e.IsDir() {
				return fs.SkipDir
			}
		case !e.IsDir():
			keys = append(keys, name)
		}
		return nil
	}))
	return keys
}
