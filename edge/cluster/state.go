package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/edge/cluster/internal/nodename"
	"weir/internal/storage/disk"
)

const (
	peerFileHeader = "weir peers v1\n"
	maxPeerFile    = 64 << 10 // bytes read of the file: 256 lines of at most 141 are 36 KiB

	// autoscaledMark follows the address of a member that may vanish.
	autoscaledMark = " autoscaled"
)

// A peerFile keeps the addresses of the other members, so that a node finds them after a restart
// although no seed is alive: a line each, NAME ADDRESS. Only rejoin's goroutine uses it.
type peerFile struct {
	file    disk.StateFile[[]byte]
	turn    disk.Turn
	failing bool // the last write failed, and that was logged
}

// diskTime is how long a node waits for the disk. A disk that hangs delays neither its start, nor
// its end, nor the search for others.
const diskTime = time.Second

func newPeerFile(dir, node string) peerFile {
	s := peerFile{turn: disk.NewTurn()}
	if dir != "" {
		s.file = disk.StateFile[[]byte]{FS: disk.OS(), Name: filepath.Join(dir, "peers-"+node), DirMode: 0o755, MaxSize: maxPeerFile}
	}
	return s
}

// load returns the addresses in the file, by name: none if there is no file. A damaged file is an
// error.
func (s *peerFile) load() (map[string]string, error) {
	var text []byte
	if found, err := s.file.Load(&text); !found || err != nil {
		return nil, err
	}
	peers, err := parsePeers(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.file.Name, err)
	}
	return peers, nil
}

func parsePeers(text []byte) (map[string]string, error) {
	if len(text) > maxPeerFile {
		return nil, fmt.Errorf("larger than %d bytes", maxPeerFile)
	}
	rest, ok := bytes.CutPrefix(text, []byte(peerFileHeader))
	if !ok {
		return nil, fmt.Errorf("does not begin with %q", strings.TrimSpace(peerFileHeader))
	}
	peers := map[string]string{}
	for line := range bytes.Lines(rest) {
		name, addr, _ := strings.Cut(strings.TrimSuffix(string(line), "\n"), " ")
		if err := nodename.Check(name); err != nil {
			return nil, err
		}
		if _, err := netip.ParseAddrPort(strings.TrimSuffix(addr, autoscaledMark)); err != nil {
			return nil, fmt.Errorf("address of %s: %.80q", name, addr)
		}
		peers[name] = addr
		if len(peers) > maxLost {
			return nil, fmt.Errorf("more than %d peers", maxLost)
		}
	}
	if len(rest) > 0 && rest[len(rest)-1] != '\n' {
		return nil, errors.New("cut short")
	}
	return peers, nil
}

// save writes the file unless it has this content already.
func (s *peerFile) save(peers map[string]string) error {
	text := []byte(peerFileHeader)
	for _, name := range slices.Sorted(maps.Keys(peers)) {
		text = append(text, name+" "+peers[name]+"\n"...)
	}
	return s.file.Save(text)
}

// loadPeers makes the nodes in the file lost members, which rejoin tries to reach.
func (c *Cluster) loadPeers(s *peerFile) {
	peers, err := disk.Within(context.Background(), s.turn, diskTime, s.load)
	if err != nil {
		c.log.Warn("cannot read the addresses of other edges from cluster.state_dir", "error", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, entry := range peers {
		if c.members[name] == nil {
			addr, autoscaled := strings.CutSuffix(entry, autoscaledMark)
			c.lost[name] = lostPeer{autoscaled: autoscaled, gossip: addr, since: time.Now()}
		}
	}
}

// entryOf returns what follows a member's name in the file.
func entryOf(gossip string, autoscaled bool) string {
	if autoscaled {
		return gossip + autoscaledMark
	}
	return gossip
}

// savePeers writes the addresses of all members that are alive or lost. While this node is alone it keeps the file, so that
// it finds the others after a restart however long it was cut off, unless one has just left, which would then seem lost.
func (c *Cluster) savePeers(s *peerFile) {
	c.mu.Lock()
	members, left := c.view.Load().members, c.oneLeft
	c.oneLeft = false
	c.mu.Unlock()
	if len(members) == 1 && !left {
		return
	}
	peers := map[string]string{}
	for name, l := range c.lostPeers() {
		peers[name] = entryOf(l.gossip, l.autoscaled)
	}
	for _, m := range members {
		if _, err := netip.ParseAddrPort(m.gossip); err == nil && !m.self && nodename.Check(m.name) == nil && len(peers) < maxLost {
			peers[m.name] = entryOf(m.gossip, m.autoscaled)
		}
	}
	err := disk.ErrHangs
	if !s.turn.Taken() { // else an earlier call hangs, and each round would wait for it
		_, err = disk.Within(context.Background(), s.turn, diskTime, func() (any, error) { return nil, s.save(peers) })
	}
	if err != nil && !s.failing {
		c.log.Warn("cannot save the addresses of other edges, check that cluster.state_dir is writable", "error", err)
	}
	s.failing = err != nil
}
