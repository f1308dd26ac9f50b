package steering

import "math"

// What it takes for the viewers of a network to count as stalling more on one edge than on the others.
const (
	minStalling = 5    // addresses with stalls
	minExcess   = 0.1  // by which their share exceeds that on the others
	minRatio    = 1.5  // of the two shares
	maxChance   = 1e-4 // that equal edges would differ so much
)

// What it takes for them to count as playing well.
const (
	minWitnesses = 3    // addresses that report
	maxStalling  = 0.25 // the share of them with stalls
)

// share returns the share of the addresses that stall.
func (t Tally) share() float64 { return float64(t.Stalling) / float64(max(t.Addresses, 1)) }

// suspicious reports whether t may be worse than some other tally.
func (t Tally) suspicious() bool { return t.Stalling >= minStalling && t.share() >= minExcess }

// worseThan reports whether t has clearly more stalls than others.
func (t Tally) worseThan(others Tally) bool {
	return t.suspicious() && t.share() >= others.share()+minExcess && t.share() >= minRatio*others.share() && chance(t, others) < maxChance
}

// wellBeside reports whether t has few stalls, and hardly more than others. One address is left out,
// since one viewer's bad line must not keep the others away.
func (t Tally) wellBeside(others Tally) bool {
	t.Stalling = max(t.Stalling-1, 0)
	return t.Addresses >= minWitnesses && t.share() < min(maxStalling, others.share()+minExcess/2)
}

// chance returns the probability that at least as many of all stalling addresses would be among those of t
// if the edge made no difference: Fisher's exact test, one-sided. t has the larger share of them.
func chance(t, others Tally) float64 {
	n, all, stalling := float64(t.Addresses), float64(t.Addresses+others.Addresses), float64(t.Stalling+others.Stalling)
	k := float64(t.Stalling)
	term := math.Exp(logChoose(stalling, k) + logChoose(all-stalling, n-k) - logChoose(all, n))
	sum := 0.0
	for ; term > sum*1e-6; k++ { // the terms fall, to 0 at the end of the distribution
		sum += term
		term *= (stalling - k) * (n - k) / ((k + 1) * (all - stalling - n + k + 1))
	}
	return sum
}

// logChoose returns the logarithm of the number of ways to choose k of n.
func logChoose(n, k float64) float64 {
	a, _ := math.Lgamma(n + 1)
	b, _ := math.Lgamma(k + 1)
	c, _ := math.Lgamma(n - k + 1)
	return a - b - c
}
