package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/encoder/ffmpeg"
	"weir/internal/format/units"
	"weir/node/config"
	"weir/node/system/machine"
)

// The checks in this file are about what the configs need: names, disks and FFmpeg.

// A name is a host that a node connects to.
type name struct {
	host, key string
	within    time.Duration // a connection may take, the lookup included
}

// hosts returns the names in n's config, without addresses, which need no lookup.
func (n *node) hosts() (all []name) {
	within := config.DefaultEdge().Fetch.DialTimeout
	add := func(key string, places ...string) {
		for _, place := range places {
			if !strings.Contains(place, "://") {
				place = "//" + place
			}
			u, err := url.Parse(place)
			if err != nil || u.Hostname() == "" {
				continue // not set: config has refused all that is malformed
			}
			if _, err := netip.ParseAddr(u.Hostname()); err != nil {
				all = append(all, name{u.Hostname(), n.key(key), within})
			}
		}
	}
	if n.edge == nil {
		add("encoder.origins", n.origin.Encoder.Origins...)
		add("peer.origins", n.origin.Peer.Origins...)
		if n.kind == kindOrigin {
			add("store.s3.endpoint", n.origin.Store.S3.Endpoint)
		}
		return all
	}
	within = n.edge.Fetch.DialTimeout
	add("origins", n.edge.Origins...)
	add("cluster.join", n.edge.Cluster.Join...)
	add("hooks.authorize", n.edge.Hooks.Authorize)
	add("hooks.events", n.edge.Hooks.Events)
	add("admin.origins", n.edge.Admin.Origins...)
	for _, set := range n.edge.Tokens.KeySets {
		add("tokens.key_sets", set.URL)
	}
	for i, r := range n.edge.Routes {
		key := fmt.Sprintf("routes[%d].", i)
		add(key+"origins", r.Origins...)
		add(key+"s3.endpoint", r.S3.Endpoint)
		for _, set := range r.Tokens.KeySets {
			add(key+"tokens.key_sets", set.URL)
		}
	}
	return all
}

// lookupsAtOnce keeps a long cluster.join from making the resolver slow.
const lookupsAtOnce = 8

func (x *exam) names(ctx context.Context) []Finding {
	var all []name
	for _, n := range x.nodes {
		for _, h := range n.hosts() {
			if !slices.ContainsFunc(all, func(o name) bool { return o.host == h.host }) {
				all = append(all, h)
			}
		}
	}
	switch {
	case len(x.nodes) == 0:
		return unknown("dns", "there is no config with names to look up")
	case len(all) == 0:
		return ok("dns", "the configs have no names to look up")
	}
	found := make([]Finding, len(all))
	var wait sync.WaitGroup
	slots := make(chan struct{}, lookupsAtOnce)
	for i, h := range all {
		slots <- struct{}{}
		wait.Go(func() { found[i] = x.resolve(ctx, h); <-slots })
	}
	wait.Wait()
	return found
}

func (x *exam) resolve(ctx context.Context, h name) Finding {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	began := time.Now()
	addresses, err := x.System.Lookup(ctx, h.host)
	took := time.Since(began).Round(time.Millisecond)
	f := Finding{Check: "dns", Status: Problem, Advice: "Check the name servers in /etc/resolv.conf, or put the name into /etc/hosts.",
		Why: "The node looks up this name of " + h.key + " for each new connection."}
	switch missing, _ := errors.AsType[*net.DNSError](err); {
	case missing != nil && missing.IsNotFound:
		f.Found, f.Advice = h.host+" does not exist", "Correct the name, or give it an address in DNS or /etc/hosts."
	case err != nil:
		f.Found = err.Error()
	case took > h.within/2:
		f.Found = fmt.Sprintf("%s took %v, of %v that a connection may take", h.host, took, h.within)
	default:
		return ok("dns", "%s is %s, after %v", h.host, strings.Join(addresses, ", "), took)[0]
	}
	return f
}

func (x *exam) disks(ctx context.Context) (found []Finding) {
	for _, n := range x.nodes {
		switch {
		case n.kind == kindEdge && n.edge.Cache.Disk.Dir != "":
			d := n.edge.Cache.Disk
			found = append(found, x.disk(ctx, n, "cache.disk", d.Dir, d.Max, d.KeepFree, "The edge caches less than it should, and asks the origins more often."))
		case n.kind == kindOrigin && n.origin.Store.Dir != "":
			s := n.origin.Store
			found = append(found, x.disk(ctx, n, "store", s.Dir, s.Max, s.KeepFree, "The origin deletes its oldest media early, so viewers cannot rewind as far."))
		}
	}
	switch {
	case len(x.nodes) == 0:
		return unknown("disk", "there is no config with directories")
	case len(found) == 0:
		return ok("disk", "the configs keep no media on disk")
	}
	return found
}

// leastStore is the room that a store without a max should have: half an hour of one rendition at 5 Mbit/s.
const leastStore = config.GiB

func (x *exam) disk(ctx context.Context, n node, section, dir string, most, keepFree config.Size, harm string) Finding {
	s, err := x.System.Space(ctx, dir)
	if err != nil {
		return unknown("disk", "%s: %v", n.key(section+".dir"), err)[0]
	}
	f := ok("disk", "%s has %s free, and holds %s", dir, units.Size(s.Free), units.Size(s.Used))[0]
	media := section + ".max"
	if most == 0 {
		most, media = leastStore, "a little media"
	}
	if s.Free+s.Used < int64(most+keepFree) {
		f.Status = Problem
		f.Why = fmt.Sprintf("%s It needs %s for %s and %s for %s.", harm, units.Size(int64(most)), media, units.Size(int64(keepFree)), n.key(section+".keep_free"))
		f.Advice = fmt.Sprintf("Make room (df -h %s), lower those keys, or move %s.dir to a larger disk.", machine.Quote(dir), section)
	}
	if section == "store" && s.NoLinks != nil {
		f.Status = Problem
		f.Found += ", but takes no hard links: " + s.NoLinks.Error()
		f.Why = strings.TrimSpace(f.Why + " Recordings and cuts consist of hard links, so the origin refuses them.")
		f.Advice = strings.TrimSpace(f.Advice + " Move store.dir to a file system such as ext4 or XFS.")
	}
	return f
}

func (x *exam) encoders(ctx context.Context) (found []Finding) {
	for _, n := range x.nodes {
		switch {
		case n.origin == nil:
		case n.origin.NeedsFFmpeg():
			found = append(found, x.ffmpeg(ctx, n)...)
		case n.origin.EncodesVideos(), n.kind == kindEncoder:
			found = append(found, asNotes(x.ffmpeg(ctx, n))...)
		}
	}
	switch {
	case len(found) > 0:
		return found
	case len(x.nodes) > 0:
		return ok("ffmpeg", "not needed: the configs have no channel that weir encodes")
	}
	return asNotes(x.ffmpeg(ctx, node{origin: config.DefaultOrigin()}))
}

// asNotes makes notes of FFmpeg's problems, where no config says that it is needed.
func asNotes(found []Finding) []Finding {
	for i := range found {
		if found[i].Status == Problem {
			found[i].Status, found[i].Why = Note, "Only the videos and channels that weir encodes itself need it."
		}
	}
	return found
}

func (x *exam) ffmpeg(ctx context.Context, n node) []Finding {
	const check = "ffmpeg"
	var install []string
	if x.exists("etc/debian_version") && n.origin.Encoder.FFmpeg == config.DefaultOrigin().Encoder.FFmpeg {
		install = []string{"apt-get install ffmpeg"}
	}
	hardware := n.origin.Encoder.Hardware
	tools, noHardware, err := ffmpeg.Detect(ctx, n.origin.Encoder.FFmpeg, hardware, n.origin.Sandbox())
	if err != nil {
		return []Finding{{Check: check, Status: Problem, Found: err.Error(), Why: "The channels in " + n.file + " have no video without it.", Fix: install}}
	}
	var found []Finding
	if noHardware != nil && hardware != "auto" {
		found = append(found, Finding{Check: check, Status: Problem, Found: noHardware.Error(),
			Why:    n.key("encoder.hardware") + " asks for it. Encoding in software takes far more processor time.",
			Advice: "Install the driver and let weir's user open the device, or set encoder.hardware to auto."})
	}
	found = append(found, unmetNeeds(n.origin, tools, install)...)
	found = append(found, unconfined(n, ffmpeg.CanConfine())...)
	if slices.ContainsFunc(found, func(f Finding) bool { return f.Status == Problem }) {
		return found
	}
	has := []string{"aac", "libx264", "libx265", "libsvtav1"}
	if tools.Hardware != "" {
		has = append(has, tools.Encoder("h264"))
	}
	has = slices.DeleteFunc(has, func(e string) bool { return !tools.Has(e) })
	return append(ok(check, "%s %s has %s", tools.Program, tools.Version, strings.Join(has, ", ")), found...)
}

// unconfined returns a finding if a node's FFmpeg runs without its sandbox. lack is why the kernel has none.
func unconfined(n node, lack error) []Finding {
	f := Finding{Check: "ffmpeg", Status: Note, Why: "FFmpeg reads the media of strangers, and a flaw in it would give them weir's keys and records."}
	switch {
	case !n.origin.Encoder.Confine:
		f.Found, f.Advice = "FFmpeg is not confined, since encoder.confine is false", "Delete that key, unless FFmpeg fails then."
	case lack != nil:
		f.Found = "FFmpeg is not confined: " + lack.Error()
		f.Advice = "Use Linux 5.13 or later, with landlock in /sys/kernel/security/lsm. A container's seccomp profile has to allow the landlock calls."
	default:
		return nil
	}
	return []Finding{f}
}

// unmetNeeds returns a finding for each thing that a config uses and an FFmpeg lacks.
func unmetNeeds(c *config.Origin, tools *ffmpeg.Tools, install []string) (found []Finding) {
	add := func(status Status, what, why string, fix []string) {
		found = append(found, Finding{Check: "ffmpeg", Status: status, Found: what, Why: why, Fix: fix,
			Advice: "To fix that, " + ffmpeg.Remedy + "."})
	}
	if err := tools.TooOld(); err != nil {
		add(Problem, err.Error(), "Videos and most ladders fail with it.", nil) // apt would install the same again
	}
	if _, err := tools.Prober(); err != nil && c.EncodesVideos() {
		add(Problem, err.Error(), "No video can be added without it.", install)
	}
	for _, need := range c.UnmetNeeds(tools) {
		status := Problem
		if need.Optional {
			status = Note
		}
		add(status, tools.Program+" has no "+need.String(), "It is needed for "+need.For+".", install)
	}
	return found
}
