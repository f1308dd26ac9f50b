package pair_test

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"strings"
	"testing"
	"time"

	"weir/internal/transport/web"
	"weir/origin"
	"weir/playlist"
)

func (n *node) makeAsset(name string, lasts time.Duration) {
	n.w.Helper()
	if _, err := n.process().MakeAsset(n.w.ctx, origin.AssetRequest{Asset: name, Channel: "c", Start: time.Now().Add(-lasts)}); err != nil {
		n.w.Fatal(err)
	}
}

// assetNames returns the assets that the origin has itself: a viewer's request would be passed to its peer.
func (n *node) assetNames() string {
	var names []string
	for _, a := range n.process().Assets() {
		names = append(names, a.Asset)
	}
	return strings.Join(names, " ")
}

// assetFiles returns the tag and the hash of each file of an asset, by its path.
func (n *node) assetFiles(name string) map[string]string {
	n.w.Helper()
	files := map[string]string{}
	get := func(file string) []byte {
		resp, err := n.serve(n.w.ctx, &web.Request{Method: "GET", Path: path.Join("/vod", name, file)}, (*process).Viewers)
		if err != nil || resp.Status != 200 {
			n.w.Fatalf("%s: %s of asset %s: %v, %v", n.name, file, name, resp, err)
		}
		body, _ := web.ReadAll(n.w.ctx, resp.Body, 1<<30)
		files[file] = fmt.Sprintf("%s %s %x", resp.Get("ETag"), resp.Get("Content-Type"), sha256.Sum256(body))
		return body
	}
	all, err := playlist.ParseMultivariant(get("index.m3u8"))
	if err != nil {
		n.w.Fatal(err)
	}
	var lists []string
	for _, v := range all.Variants {
		lists = append(lists, v.URI)
	}
	for _, r := range all.Renditions {
		lists = append(lists, r.URI)
	}
	for _, list := range lists {
		m, err := playlist.ParseMedia(get(list))
		if err != nil {
			n.w.Fatal(err)
		}
		for _, s := range m.Segments {
			if !s.Gap {
				get(path.Join(path.Dir(list), s.URI))
			}
			if s.Map != nil {
				get(path.Join(path.Dir(list), s.Map.URI))
			}
		}
	}
	return files
}

// An asset that spans a change of leader is cut on one origin while the other is down. That one is not ready before it
// has the asset, serves it alone afterwards, and its removal there reaches the first in turn.
func TestAssetsReachAnOriginThatWasAway(t *testing.T) {
	eachKind(t, func(t *testing.T, k kind) {
		inWorld(t, origin.Channel{DVR: time.Hour}, func(w *world) {
			w.a.withDisk()
			w.b.withDisk()
			w.a.start()
			w.b.start()
			e := k.push(w, "c", 0, w.a, w.b)
			time.Sleep(11 * time.Second)
			away := w.leader()
			stays := away.other()
			away.kill()
			time.Sleep(10 * time.Second)
			stays.makeAsset("final", time.Minute)
			e.stop()
			want, epochs := stays.assetFiles("final"), map[string]bool{}
			for file := range want {
				if epoch, _, ok := strings.Cut(path.Base(file), "-"); ok && epoch != "init" {
					epochs[epoch] = true
				}
			}
			is(t, "epochs in the asset", len(epochs), 2)

			away.start()
			for began := time.Now(); !away.process().PeerStatus().Ready && time.Since(began) < time.Minute; {
				time.Sleep(time.Millisecond)
			}
			is(t, "assets of the origin that is ready", away.assetNames(), "final")
			stays.kill()
			is(t, "the copy is the same", maps.Equal(away.assetFiles("final"), want), true)

			is(t, "removal", away.process().RemoveAssetByID("final", ""), nil)
			away.kill()
			away.start()
			stays.start()
			time.Sleep(2 * time.Second)
			is(t, "assets after the removal", stays.assetNames()+away.assetNames(), "")
		})
	})
}

// Both sides of a split cut an asset under one name. Afterwards both serve the later one.
func TestAssetsOfOneNameAfterASplit(t *testing.T) {
	inWorld(t, origin.Channel{DVR: time.Hour}, func(w *world) {
		w.a.withDisk()
		w.b.withDisk()
		w.a.start()
		w.b.start()
		fmp4.push(w, "c", 0, w.a, w.b)
		time.Sleep(11 * time.Second)
		w.set(func() { w.cut = true })
		time.Sleep(6 * time.Second)
		w.a.makeAsset("final", time.Minute)
		time.Sleep(time.Second)
		w.b.makeAsset("final", 8*time.Second)
		want := w.b.assetFiles("final")
		is(t, "the assets are the same in the split", maps.Equal(w.a.assetFiles("final"), want), false)
		w.set(func() { w.cut = false })
		time.Sleep(5 * time.Second)
		for _, n := range []*node{w.a, w.b} {
			is(t, n.name+" serves the later asset", maps.Equal(n.assetFiles("final"), want), true)
		}
		has(t, "log of A", w.a.log.String(), "both origins made an asset of this name", "asset=final")
		has(t, "warnings of B", strings.Join(w.b.process().PeerStatus().Warnings.Texts(), "\n"), "lost a conflict", "final")
		is(t, "removal of another asset", web.StatusOf(w.b.process().RemoveAssetByID("final", "other")), 409)
		is(t, "removal", w.b.process().RemoveAssetByID("final", w.b.process().Assets()[0].ID), nil)
		time.Sleep(5 * time.Second)
		is(t, "assets after the removal", w.a.assetNames()+w.b.assetNames(), "")
		is(t, "warnings after the removal", strings.Contains(fmt.Sprint(w.a.process().PeerStatus().Warnings), "conflict"), false)
	})
}

// An origin without room for an asset gets ready all the same, names the asset and the knob, and passes viewers on.
func TestAssetThatDoesNotFitIsAWarning(t *testing.T) {
	inWorld(t, origin.Channel{DVR: time.Hour}, func(w *world) {
		w.a.withDisk()
		w.a.start()
		e := fmp4.push(w, "c", 0, w.a)
		time.Sleep(11 * time.Second)
		w.a.makeAsset("final", time.Minute)
		e.stop()
		disk := w.b.withDisk()
		w.b.opts.Store.KeepFree = 1 << 30
		disk.Full(1 << 30)
		w.b.start()
		time.Sleep(30 * time.Second)
		status := w.b.process().PeerStatus()
		is(t, "ready", status.Ready, true)
		has(t, "warnings", strings.Join(status.Warnings.Texts(), "\n"), "asset final", "store.keep_free")
		is(t, "viewers get the asset", maps.Equal(w.b.assetFiles("final"), w.a.assetFiles("final")), true)
		is(t, "assets without room", w.b.assetNames(), "")
		disk.Room(-1)
		time.Sleep(time.Minute)
		is(t, "assets with room", w.b.assetNames(), "final")
	})
}
