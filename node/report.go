package node

import "weir/edge/report"

// viewersReporter returns what reports on the viewers of the past.
func (e *edgeNode) viewersReporter() *report.Reporter {
	o := report.Options{
		Read:       e.census.Read,
		Warnings:   e.census.HistoryWarnings,
		Zone:       func() string { return e.live.get().Xtream.Zone() },
		Lineup:     e.edge.AwaitLineup,
		Programmes: e.edge.Programmes,
		Prices:     e.cdnPrices,
		Problems:   e.reportedProblems,
	}
	if e.o.Generated != nil { // it is in memory, and nothing would be lost with it
		o.Generated, o.Warnings = true, nil
	}
	return report.New(o)
}
