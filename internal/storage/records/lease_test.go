package records_test

import (
	"testing"

	"weir/internal/storage/records"
	"weir/internal/storage/records/recordstest"
)

func TestMemoryLeasesPassTheSuite(t *testing.T) {
	recordstest.RunLeases(t, func(*testing.T) records.Leases { return new(recordstest.MemoryLeases) })
}
