//go:build !linux

package manual

import (
	"errors"
	"os"
	"syscall"
)

var errNoNamespaces = errors.New("namespaces need Linux")

func namespaces() *syscall.SysProcAttr { return nil }

func layGround() error { return errNoNamespaces }

func overlay(string) error { return errNoNamespaces }

func wasRead(os.FileInfo) bool { return false }
