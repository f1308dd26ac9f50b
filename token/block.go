package token

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
)

// Limits of blocks.
const (
	MaxBlocks    = 10_000 // in force: the first request after a change indexes them all
	LongestBlock = 30 * 24 * time.Hour

	// blockKept is how long after it was made a block is erased. All that it has replaced have ended by then.
	blockKept = LongestBlock + 24*time.Hour
)

// blockPrefix begins the value of a revocation by token that is a block. Edges store blocks in this form.
const blockPrefix = "weir:block:"

// BlockKind says whom a [Block] refuses.
type BlockKind string

// The kinds of block.
const (
	OfAddress BlockKind = "address" // the value is a prefix without host bits
	OfDevice  BlockKind = "device"  // the value is a [Device]
	OfAccount BlockKind = "account" // the value is a subject
)

// A Block refuses viewers for a time, whatever token or link they show. It is kept as a [Revocation].
type Block struct {
	Kind    BlockKind
	Value   string
	Subject string // of a device, for lists
}

// Revocation returns what puts b in force from now on.
func (b Block) Revocation(now time.Time, life time.Duration) Revocation {
	value := blockPrefix + string(b.Kind) + ":" + b.Value
	if b.Kind == OfDevice {
		value += ":" + b.Subject
	}
	return Revocation{By: ByToken, Value: value, Before: now, Made: now, Until: now.Add(life)}
}

// Block returns the block that a revocation stands for, if it does.
func (r *Revocation) Block() (b Block, ok bool) {
	rest, ok := strings.CutPrefix(r.Value, blockPrefix)
	if !ok || r.By != ByToken {
		return b, false
	}
	kind, value, _ := strings.Cut(rest, ":")
	b = Block{Kind: BlockKind(kind), Value: value}
	if b.Kind == OfDevice {
		b.Value, b.Subject, _ = strings.Cut(value, ":")
	}
	return b, true
}

// A Viewer is what a request shows of who has made it.
type Viewer struct {
	Issuer, Subject, Session string     // of the token or the subscription, if there is one
	Client                   netip.Addr // of IPv6, only the first 64 bits
	Player                   string     // the User-Agent
}

// A Device identifies a viewer's player on every edge and channel.
type Device uint64

// DeviceLength is the length of a [Device] as text.
const DeviceLength = 16

// maxPlayer is how many bytes of a User-Agent lists of sessions keep.
const maxPlayer = 200

// Device goes by the session that a token names, or else by the address and the player.
func (v *Viewer) Device() Device {
	var sum xxhash.Digest
	sum.Reset()
	for _, s := range [...]string{v.Issuer, v.Subject, v.Session} {
		_, _ = sum.WriteString(s)
		_, _ = sum.WriteString("\x00")
	}
	if v.Session == "" {
		address := v.Client.As16()
		_, _ = sum.Write(address[:])
		_, _ = sum.WriteString(strings.ToValidUTF8(v.Player[:min(len(v.Player), maxPlayer)], ""))
	}
	return Device(sum.Sum64())
}

// String returns [DeviceLength] hexadecimal digits.
func (d Device) String() string {
	digits := strconv.FormatUint(uint64(d), 16)
	return strings.Repeat("0", DeviceLength-len(digits)) + digits
}

// A blockIndex has the end of each block. It never changes.
type blockIndex struct {
	stale bool // the revocations have changed since

	networks map[netip.Prefix]time.Time
	lengths  [2][]int // those that occur among the prefixes of IPv4, and of IPv6
	devices  map[Device]time.Time
	accounts map[string]time.Time
	isHashed bool // one of the accounts is a [HashedSubject]
}

// BlocksAddress reports whether a block has an address at now. It costs one look-up for each length of prefix that occurs.
func (r *Revocations) BlocksAddress(client netip.Addr, now time.Time) bool {
	index := r.currentBlocks(now)
	if index == nil {
		return false
	}
	client = client.Unmap().WithZone("")
	for _, length := range index.lengths[familyOf(client)] {
		network, _ := client.Prefix(length) // the length is one of its family
		if now.Before(index.networks[network]) {
			return true
		}
	}
	return false
}

// BlocksViewer reports whether a block has a viewer's account or device at now.
func (r *Revocations) BlocksViewer(v *Viewer, now time.Time) bool {
	index := r.currentBlocks(now)
	if index == nil {
		return false
	}
	if index.isHashed && now.Before(index.accounts[HashedSubject(v.Subject)]) {
		return true
	}
	return now.Before(index.accounts[v.Subject]) || len(index.devices) > 0 && now.Before(index.devices[v.Device()])
}

// MayBlock is false while no block is in force, and on a nil Revocations. It costs one atomic load.
func (r *Revocations) MayBlock() bool { return r != nil && r.blocks.Load() != nil }

// CountBlocks returns about how many blocks are in force: it includes those that have ended since [Revocations.ForgetBlocks].
func (r *Revocations) CountBlocks(now time.Time) int {
	index := r.currentBlocks(now)
	if index == nil {
		return 0
	}
	return len(index.networks) + len(index.devices) + len(index.accounts)
}

// ForgetBlocks erases old blocks, since they have addresses, and reports whether there were any. Those that have ended
// cost requests nothing afterwards.
func (r *Revocations) ForgetBlocks(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.hadBlocks {
		return false
	}
	before := len(r.all)
	maps.DeleteFunc(r.all, func(_ revokedKey, x Revocation) bool {
		_, is := x.Block()
		return is && now.Sub(x.Made) > blockKept
	})
	r.blocks.Store(r.indexBlocks(now))
	return len(r.all) < before
}

// currentBlocks returns nil if there are none.
func (r *Revocations) currentBlocks(now time.Time) *blockIndex {
	if index := r.blocks.Load(); index == nil || !index.stale {
		return index
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if index := r.blocks.Load(); index != nil && index.stale {
		r.blocks.Store(r.indexBlocks(now))
	}
	return r.blocks.Load()
}

// indexBlocks returns nil if none is in force. It skips what it cannot read, which a later release may have made. The
// caller holds r.mu.
func (r *Revocations) indexBlocks(now time.Time) *blockIndex {
	index := &blockIndex{networks: map[netip.Prefix]time.Time{}, devices: map[Device]time.Time{}, accounts: map[string]time.Time{}}
	for _, x := range r.all {
		if b, is := x.Block(); is && !x.Before.IsZero() && now.Before(x.Until) {
			index.add(b, x.Until)
		}
	}
	if len(index.networks)+len(index.devices)+len(index.accounts) == 0 {
		return nil
	}
	return index
}

func (i *blockIndex) add(b Block, until time.Time) {
	switch b.Kind {
	case OfAddress:
		network, err := netip.ParsePrefix(b.Value)
		if err != nil {
			return
		}
		i.networks[network] = until
		if lengths := &i.lengths[familyOf(network.Addr())]; !slices.Contains(*lengths, network.Bits()) {
			*lengths = append(*lengths, network.Bits())
		}
	case OfDevice:
		if device, err := strconv.ParseUint(b.Value, 16, 64); err == nil {
			i.devices[Device(device)] = until
		}
	case OfAccount:
		if b.Value != "" { // which all anonymous viewers have
			i.accounts[b.Value] = until
			i.isHashed = i.isHashed || isHashed(b.Value)
		}
	}
}

func familyOf(a netip.Addr) int {
	if a.Is4() {
		return 0
	}
	return 1
}
