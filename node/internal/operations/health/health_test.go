package health

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/base/metric"
	"weir/internal/base/problem"
)

func monitor(prefixed bool) (*Monitor, metric.Factory) {
	reg := NewRegistry(prometheus.NewRegistry())
	return New(Options{Registry: reg, Prefixed: prefixed}), metric.With(reg)
}

// says checks all warnings, each on a line, against a regular expression.
func says(t *testing.T, m *Monitor, want string) {
	t.Helper()
	if got := strings.Join(m.Warnings().Texts(), "\n"); !regexp.MustCompile("^" + want + "$").MatchString(got) {
		t.Errorf("got %q, want %s", got, want)
	}
}

func TestARefusalIsOneLineAtOnceAndEndsByItself(t *testing.T) {
	for key, prefixed := range map[string]bool{"store.memory": false, "origin.store.memory": true} {
		synctest.Test(t, func(t *testing.T) {
			m, f := monitor(prefixed)
			refusals := f.CounterVec(uploadsRefused, "", "reason")
			check := func(count float64, want string) {
				t.Helper()
				says(t, m, want)
				if got := testutil.ToFloat64(m.metrics.losses.WithLabelValues("store_memory", key)); got != count {
					t.Errorf("the metric is %v, want %v", got, count)
				}
			}
			refusals.WithLabelValues("publish_key").Inc()
			check(0, "")
			refusals.WithLabelValues("memory_full").Inc()
			check(1, `the origin's memory is full \(1 upload was refused .*\): raise `+key+",.*")
			time.Sleep(time.Minute)
			refusals.WithLabelValues("channel_refused").Add(59)
			check(60, ".*60 uploads were refused in the last 5 minutes, most recently 0s ago.*")
			time.Sleep(4 * time.Minute)
			check(59, ".*59 uploads .* 4m0s ago.*")
			time.Sleep(time.Minute)
			check(0, "")
			refusals.Reset()
			refusals.WithLabelValues("channel_refused").Add(2)
			check(2, ".*2 uploads .*")
		})
	}
}

// A program tells new refusals from earlier ones by a total, which does not fall when those leave the warning.
func TestCausesHaveNamesAndTotals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, f := monitor(false)
		refusals := f.CounterVec("weir_edge_overload_refusals_total", "", "limit").WithLabelValues("bandwidth")
		f.GaugeVec(edgeLoad, "", "limit").WithLabelValues("processor").Set(0.8)
		for _, total := range []int64{3, 6} {
			refusals.Add(3)
			got := m.Causes()
			if len(got) != 2 || got[0].Name != "overload_bandwidth" || got[0].Total != total || got[0].Warning != m.Warnings()[0].Text ||
				got[1].Name != "overload_processor" || got[1].Total != 0 {
				t.Errorf("want a total of %d: %+v", total, got)
			}
			time.Sleep(2 * window)
		}
	})
}

func TestALimitIsReportedBeforeItIsReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, f := monitor(false)
		open := f.GaugeVec("weir_http_open_connections", "", "listener").WithLabelValues("viewers")
		most := f.GaugeVec("weir_http_max_connections", "", "listener")
		most.WithLabelValues("viewers").Set(100)
		most.WithLabelValues("ingest").Set(10)
		open.Set(84)
		says(t, m, "")
		open.Set(85)
		says(t, m, "85 % of the allowed connections .*: raise limits.connections")
		if got := testutil.ToFloat64(m.metrics.near); got != 1 {
			t.Errorf("the metric is %v", got)
		}
		open.Set(0)

		processor := f.GaugeVec(machineUse, "", "resource").WithLabelValues("processor")
		for _, share := range []float64{1, 1, 0.5, 1, 1} { // peaks are normal
			processor.Set(share)
			says(t, m, "")
			time.Sleep(3 * time.Minute)
		}
		says(t, m, "100 % of the machine's processor .*")
	})
}

// While the disk fails, the origin has its own line about that. The loss is still reported after it has recovered.
func TestACauseThatAPartReportsHasNoSecondLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, f := monitor(false)
		full := f.GaugeVec("weir_store_state", "", "state").WithLabelValues("full")
		full.Set(1)
		f.Counter("weir_store_lost_total", "").Add(3)
		says(t, m, "")
		full.Set(0)
		says(t, m, ".*3 segments were lost.*store.dir.*")
	})
}

func TestAPartsWarningReplacesTheEarlyOneAndHasTheKeysOfServe(t *testing.T) {
	m, f := monitor(true)
	f.Gauge("weir_store_keep_free_bytes", "").Set(10)
	f.Gauge("weir_store_free_bytes", "").Set(20)
	says(t, m, "50 % of the disk's free space .*origin.store.keep_free")
	got := m.Warnings(problem.New(problem.DVRDiskFull, "", "full (store.keep_free): move store.dir, or lower origin.store.max")).Texts()
	if len(got) != 1 || got[0] != "full (origin.store.keep_free): move origin.store.dir, or lower origin.store.max" {
		t.Errorf("got %q", got)
	}
}

// A disk that another program has filled has no byte left, whereas a limit of 0 connections is no limit.
func TestADiskWithoutAFreeByteIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, f := monitor(false)
		f.GaugeVec("weir_http_open_connections", "", "listener").WithLabelValues("viewers").Set(5)
		f.GaugeVec("weir_http_max_connections", "", "listener").WithLabelValues("viewers").Set(0)
		f.Gauge("weir_store_keep_free_bytes", "").Set(10)
		free := f.Gauge("weir_store_free_bytes", "")
		free.Set(-1)
		says(t, m, "")
		free.Set(0)
		says(t, m, "100 % of the disk's free space .*store.keep_free")
		free.Set(21)
		says(t, m, "")
	})
}

func TestAnIgnoredMachineIsReportedOnlyForItsHarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reg := NewRegistry(prometheus.NewRegistry())
		m, f := New(Options{Registry: reg, IgnoreMachine: true}), metric.With(reg)
		use := f.GaugeVec(machineUse, "", "resource")
		for _, resource := range []string{"processor", "memory", "network"} {
			use.WithLabelValues(resource).Set(1)
		}
		f.Gauge("weir_store_keep_free_bytes", "").Set(10)
		f.Gauge("weir_store_free_bytes", "").Set(11)
		says(t, m, "")
		time.Sleep(time.Hour)
		f.Counter("weir_store_lost_total", "").Inc()
		says(t, m, ".*1 segment was lost.*")
	})
}

func TestAnOutageIsReportedOnceAndAlsoAfterItsEnd(t *testing.T) {
	m, f := monitor(false)
	f.Counter("weir_edge_gateway_errors_total", "").Add(3)
	if got := m.Warnings(problem.New(problem.NoOrigin, "", "in any words")); len(got) != 1 {
		t.Errorf("got %q", got)
	}
	says(t, m, "an origin .*3 requests were answered with 502 or 504.*")
}

func TestAFullCacheDiskIsReported(t *testing.T) {
	m, f := monitor(false)
	f.CounterVec("weir_cache_disk_faults_total", "", "kind").WithLabelValues("full").Inc()
	says(t, m, "the cache's disk is full.*: free space in cache.disk.dir.*")
}

// undescribed is a collector as that of an edge's routes.
type undescribed struct{ prometheus.Collector }

func (undescribed) Describe(chan<- *prometheus.Desc) {}

func TestASampleReadsRoutesButNoChannels(t *testing.T) {
	m, f := monitor(false)
	f.GaugeFunc("weir_origin_renditions", "", func() float64 {
		t.Error("a metric that no cause names was collected")
		return 0
	})
	routes := metric.With(nil).CounterVec(viewersRefused, "", "reason", "route")
	m.o.Registry.MustRegister(undescribed{routes})
	routes.WithLabelValues("rate_address", "a").Inc()
	routes.WithLabelValues("rate_address", "b").Inc()
	says(t, m, ".*2 requests were refused.*clients.rate.*")
}
