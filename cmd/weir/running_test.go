package main

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"weir/node"
)

// running runs the node that a test has just made, unless err says why it has none, until
// the test is over, and returns where it listens.
func running(t *testing.T, n *node.Node, err error) node.Addrs {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	<-n.Up()
	return n.Addrs()
}

// adminTokenFile returns a file that holds the token of the nodes under test.
func adminTokenFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "admin.token")
	if err := os.WriteFile(file, []byte(adminToken+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
