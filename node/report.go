package node

import "weir/edge/report"

// viewersReporter returns what reports on the viewers of the past.
func (e *edgeNode) viewersReporter() *report.Reporter {
	return report.New(report.Options{
		Read:       e.census.Read,
		Warnings:   e.census.HistoryWarnings,
		Zone:       func() string { return e.live.get().Xtream.Zone() },
		Lineup:     e.edge.AwaitLineup,
		Programmes: e.edge.Programmes,
		Prices:     e.cdnPrices,
		Problems:   e.reportedProblems,
		Generated:  e.o.Generated != nil,
	})
}
