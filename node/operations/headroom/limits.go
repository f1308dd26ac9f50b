package headroom

import (
	"cmp"
	"math"
)

const (
	// usableShare is what media get of an uplink that an edge has detected. An operator deducts the rest from overload.bandwidth.
	usableShare = 0.92
	// connectionMemory is the bytes of a connection over TLS. Connections can have a third of an edge's memory.
	connectionMemory = 16e3
)

// A resource is something that an edge can run out of.
type resource int

const (
	bandwidth resource = iota // in bits a second
	cpu                       // in cores
	connections
	resources
)

// amounts has some of each resource.
type amounts [resources]float64

// plus returns a with so many times each added.
func (a amounts) plus(times float64, each amounts) amounts {
	for r := range resources {
		a[r] += times * each[r]
	}
	return a
}

// fits returns how many times each fits into a, and what runs out then.
func (a amounts) fits(each amounts) (times float64, first resource) {
	for r := range resources {
		if a[r]/each[r] < a[first]/each[first] {
			first = r
		}
	}
	return a[first] / each[first], first
}

// ownBandwidth returns the bits a second that are 100 % of the edge's load; 0: they are not known.
func (e *edge) ownBandwidth() float64 {
	return cmp.Or(float64(e.Bandwidth), usableShare*float64(e.Uplink))
}

// setLimits gives each edge its limits. Those that have the same interfaces share what they have detected.
func setLimits(all []*edge) {
	type link struct{ host, network, edge string }
	linkOf := func(e *edge) link {
		if e.Host == "" {
			return link{edge: e.Name}
		}
		return link{host: e.Host, network: e.Network}
	}
	claimed, detected := map[link]float64{}, map[link]float64{}
	for _, e := range all {
		l := linkOf(e)
		claimed[l] += e.ownBandwidth()
		detected[l] = max(detected[l], usableShare*float64(e.Uplink))
	}
	unknown := math.Inf(1)
	for _, e := range all {
		l := linkOf(e)
		e.limits[bandwidth] = e.ownBandwidth() * min(1, cmp.Or(detected[l], unknown)/claimed[l])
		e.limits[cpu] = cmp.Or(e.use.Cores, unknown) * float64(cmp.Or(e.ProcessorPercent, 100)) / 100
		e.limits[connections] = min(float64(e.Connections), cmp.Or(float64(e.use.MemoryLimit), unknown)/3/connectionMemory)
	}
}
