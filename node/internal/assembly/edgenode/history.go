package edgenode

import (
	"slices"

	"weir/edge/report"
	"weir/node/config"
)

// historySecrets returns those that encrypt an edge's history. That of the subscribers comes first, since the cluster's is
// replaced whenever a machine leaves. The pull key is none, since a CDN may have it.
func historySecrets(c *config.Edge) []string {
	return slices.Concat(secretsInForce(c.Subscribers.Secret, c.Subscribers.Accept), censusSecrets(c))
}

// censusSecrets returns those that seal the counts of viewers between edges.
func censusSecrets(c *config.Edge) []string {
	return secretsInForce(c.Cluster.Secret, c.Cluster.Accept)
}

func secretsInForce(inUse string, accepted []string) []string {
	if inUse == "" {
		return nil
	}
	return append([]string{inUse}, accepted...)
}

// viewersReporter returns what reports on the viewers of the past.
func (e *Part) viewersReporter() *report.Reporter {
	o := report.Options{
		Read:       e.census.Read,
		Warnings:   e.census.HistoryWarnings,
		Zone:       func() string { return e.live.Get().Xtream.Zone() },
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
