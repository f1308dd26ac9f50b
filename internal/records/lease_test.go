package records_test

import (
	"testing"

	"weir/internal/records"
	"weir/internal/records/recordstest"
)

func TestMemoryLeasesPassTheSuite(t *testing.T) {
	recordstest.RunLeases(t, func(*testing.T) records.Leases { return new(recordstest.MemoryLeases) })
}
