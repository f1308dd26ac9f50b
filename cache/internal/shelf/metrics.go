package shelf

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// A put is what became of an object that was offered.
type put uint8

const (
	putNew    put = iota // written
	putHead              // only its head was written
	putKept              // it is on disk already
	putOnce              // it was requested only once
	putLarge             // larger than a file
	putQueue             // the disk could not keep up
	putMemory            // no memory for the index
	putFault             // the disk failed, or writing was paused after a failure
	puts
)

func (p put) String() string {
	return [...]string{"written", "refreshed", "kept", "once", "size", "queue", "memory", "fault"}[p]
}

// A get is what became of a request.
type get uint8

const (
	getHit   get = iota // the object was found
	getMiss             // there is another key with the same hash, or another variant
	getBad              // a checksum was wrong
	getError            // the disk returned an error
	getSlow             // the disk timed out
	getBusy             // not tried: too many reads, or the circuit breaker is open
	gets
)

func (g get) String() string {
	return [...]string{"hit", "miss", "bad", "error", "slow", "busy"}[g]
}

type fault uint8

const (
	faultOpen fault = iota
	faultRead
	faultSlow
	faultWrite
	faultFull
	faults
)

func (f fault) String() string { return [...]string{"open", "read", "slow", "write", "full"}[f] }

type metrics struct {
	put              [puts]prometheus.Counter
	get              [gets]prometheus.Counter
	faults           [faults]prometheus.Counter
	evicted          prometheus.Counter
	reading, writing prometheus.Histogram
}

func newMetrics(s *Shelf, reg prometheus.Registerer) *metrics {
	f, m := metric.With(reg), &metrics{}
	written := f.CounterVec("weir_cache_disk_writes_total", "Objects that left memory and were offered to the disk, by what became of them.", "outcome")
	for p := range puts {
		m.put[p] = written.WithLabelValues(p.String())
	}
	read := f.CounterVec("weir_cache_disk_reads_total", "Objects that the index knew and that were read, by what became of it.", "outcome")
	for g := range gets {
		m.get[g] = read.WithLabelValues(g.String())
	}
	failed := f.CounterVec("weir_cache_disk_faults_total", "Times that the disk failed, after each of which it rests for a second to a minute.", "kind")
	for k := range faults {
		m.faults[k] = failed.WithLabelValues(k.String())
	}
	m.evicted = f.Counter("weir_cache_disk_evictions_total", "Objects that went with the oldest file.")
	buckets := prometheus.ExponentialBuckets(100e-6, 2.5, 12) // 100 µs to 2.4 s
	m.reading = f.Histogram("weir_cache_disk_read_seconds", "Time to read an object whole.", buckets)
	m.writing = f.Histogram("weir_cache_disk_write_seconds", "Time to write an object.", buckets)
	gauge := func(name, help string, value func(Usage) int64) {
		f.GaugeFunc(name, help, func() float64 { return float64(value(s.Usage())) })
	}
	gauge("weir_cache_disk_bytes", "Bytes of the files of the disk tier.", func(u Usage) int64 { return u.Bytes })
	gauge("weir_cache_disk_objects", "Objects on disk.", func(u Usage) int64 { return u.Objects })
	gauge("weir_cache_disk_queue_bytes", "Bytes of objects that wait to be written.", func(u Usage) int64 { return u.Queued })
	return m
}
