package assets

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// Assets are made and removed on both origins while disks fail, links break and the power is cut. What is served is
// always whole; in the end both have the same, nothing that was removed, and each other asset plays or is kept as a conflict.
func TestAssetsConverge(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { twoNodes(t, seed, converge) })
	}
}

func converge(a, b *node) {
	rng := a.rng
	if rng.IntN(3) == 0 {
		a.file, b.file = "", ""
		a.powerCut()
		b.powerCut()
	}
	made, removed := map[string]ref{}, map[string]bool{} // by ID; false: the removal failed, and may or may not hold
	content := map[string]string{}                       // by ID
	emptied := map[string]bool{}                         // by name
	for range 60 {
		n, name := []*node{a, b}[rng.IntN(2)], fmt.Sprint("a", rng.IntN(3))
		action := rng.IntN(10)
		if action >= 2 {
			switch x := []*node{a, b}[rng.IntN(2)]; rng.IntN(8) {
			case 0, 1, 2:
				x.disk.FailSome(faultyOps[rng.IntN(len(faultyOps))], "", 1+rng.IntN(2), syscall.EIO)
			case 3:
				x.disk.Full(rng.Int64N(6000))
			case 4:
				n.disk.KillAfter(rng.Int64N(8000))
				_ = n.pull()
				n.powerCut()
			}
		}
		n.link = func(_ string, resp *web.Response) (*web.Response, error) {
			if rng.IntN(25) > 0 {
				return resp, nil
			}
			resp.Close()
			return nil, syscall.ECONNRESET
		}
		switch p := n.get(name); {
		case action < 2:
			if d, err := n.Begin(name); err == nil {
				d.Cancel()
				n.make(name, 3, rng.IntN(1000))
				made[n.get(name).is.ID] = n.get(name).is.ref()
			}
		case action < 4 && p != nil:
			removed[p.is.ID], emptied[name] = n.Remove(name, p.is.ID) == nil || removed[p.is.ID], true
		case action == 4:
			n.powerCut()
		default:
			_ = n.pull()
		}
		time.Sleep(time.Duration(rng.IntN(5000)) * time.Millisecond)
		a.mend()
		b.mend()
		files := n.served()
		for name, p := range n.all {
			is := files[name] + files[name+"/index.m3u8"] + files[name+"/hi/index.m3u8"] + files[name+"/lo/index.m3u8"]
			if was, ok := content[p.is.ID]; ok && was != is {
				n.Fatalf("%s was\n%s\nand is\n%s", name, was, is)
			}
			content[p.is.ID] = is
		}
	}
	a.link, b.link = nil, nil
	a.meet()
	conflicts, err := records.Conflicts(a.Context(), a.db)
	a.must(err)
	for id, c := range made {
		p := a.get(c.Name)
		gone, tried := removed[id]
		kept := slices.ContainsFunc(conflicts, func(x records.Conflict) bool { return IDIn(x.Lost) == id }) && (a.find(c.Name, id) != nil || b.find(c.Name, id) != nil)
		// A library with records of its own discards a name's conflicts with it.
		if there := p != nil && p.is.ID == id; there && gone || !there && !tried && !kept && (a.own == nil || !emptied[c.Name]) {
			a.Errorf("%+v: served %v, removed %v", c, there, gone)
		}
	}
	for _, c := range conflicts {
		a.must(records.Settle(a.Context(), a.db, c.ID, false))
	}
	a.meet()
	time.Sleep(time.Minute)
	for _, n := range []*node{a, b} {
		if names, _ := n.onDisk("/data/vod"); len(names) != len(n.all) && len(n.paused) == 0 {
			n.Errorf("%q are on disk for %d assets", names, len(n.all))
		}
	}
}
