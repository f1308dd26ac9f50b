package packager

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// Other packages change a publication by a few verbs, and the compiler keeps them from its state. A change that bypassed
// the verbs would reach neither the disk nor the other origin. Before you add one, see whether a caller can do the work.
func TestOtherPackagesHaveOnlyTheseVerbsAndFields(t *testing.T) {
	const (
		verbs = `Start Add EnableParts RaiseTarget EditRanges Batch CloseSegment End
			Append OpenSegment AppendParts Expire   Cut RenewEpoch Copy InEpoch   UseGate Share Apply Lead   Inherit InheritWindows Succeed
			Restore Describe Maintain Withdraw Rest Seal Close TakeChanges`
		queries = `Status Rule Renditions Writer Snapshot Floor Edge Windows TargetDuration SplitAbove Rests
			Whole Ends BehindLast Ceiling AverageDuration UsualDuration BitRates HasVideo Ahead LossBefore OrEncoder`
		fields = "Options Upstream Rendition Name Order View" // the callers' own, or constant
	)
	allowed := strings.Fields(verbs + " " + queries + " " + fields)
	for _, x := range []reflect.Type{reflect.TypeFor[Publication](), reflect.TypeFor[Writer]()} {
		var names []string
		for m := range reflect.PointerTo(x).Methods() {
			names = append(names, m.Name)
		}
		for _, f := range reflect.VisibleFields(x) {
			_, option := reflect.TypeFor[Options]().FieldByName(f.Name)
			if _, upstream := reflect.TypeFor[Upstream]().FieldByName(f.Name); f.IsExported() && !option && !upstream {
				names = append(names, f.Name)
			}
		}
		for _, name := range names {
			if !slices.Contains(allowed, name) {
				t.Errorf("%s.%s is exported", x.Name(), name)
			}
		}
	}
}
