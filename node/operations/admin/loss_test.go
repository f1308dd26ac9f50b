package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// The page and the commands make their question of the loss, also if another node has refused the change.
func TestARefusalCarriesItsLossThroughOtherNodes(t *testing.T) {
	const loss = api.Loss("an hour of the catch-up of channel tv")
	text, err := json.Marshal(describeError(http.Header{}, fmt.Errorf("channel tv: %w", loss.Refusal())))
	if err != nil {
		t.Fatal(err)
	}
	received := decode(t.Context(), web.NewResponse(http.StatusConflict, web.Bytes(text)), nil)
	if got := describeError(http.Header{}, received); got.Loss != loss || got.Reason != api.ReasonDeletesMedia {
		t.Errorf("got %+v", got)
	}
}
