package edgenode

import "testing"

func TestACDNsBytesCostItsPriceForEachGB(t *testing.T) {
	prices := map[string]float64{"main": 0.25, "free": 0}
	if got := *costAt(prices, "main", 6e9); got != 1.5 {
		t.Errorf("6 GB cost %v", got)
	}
	if costAt(prices, "free", 6e9) == nil || costAt(prices, "other", 6e9) != nil {
		t.Error("a price of 0 is taken for none, or the reverse")
	}
}
