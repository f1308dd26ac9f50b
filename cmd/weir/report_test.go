package main

import (
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

func TestAReportPrintsWhatARefusalMeans(t *testing.T) {
	var out strings.Builder
	err := breakdownTable(api.ReportBreakdown{By: "reason", Rows: []api.ReportRow{{Value: "busy", Text: "The edge was overloaded."}}}).print(&out)
	if err != nil || !strings.Contains(out.String(), "The edge was overloaded.") {
		t.Errorf("%v: %s", err, &out)
	}
}
