//go:build !linux

package hosts

import (
	"errors"
	"os/exec"
	"testing"
)

var errGround = errors.New("network namespaces are Linux's")

func enter() (code int, err error)       { return 0, errGround }
func among(m *testing.M) int             { return m.Run() }
func newHost(string, string) error       { return errGround }
func rules(string, ...string) error      { return errGround }
func endHost(string) error               { return errGround }
func dropped(string) (int, error)        { return 0, errGround }
func onHost(string, ...string) *exec.Cmd { panic("BUG: hosts: there are none") }

func (*capture) tap(*service, *machine) {}
