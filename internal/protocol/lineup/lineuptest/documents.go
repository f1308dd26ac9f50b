package lineuptest

import (
	"fmt"

	"weir/internal/protocol/lineup"
)

// Documents returns, by path, what an origin serves to edges of a lineup that is one piece.
func Documents(piece string) map[string]string {
	p, err := lineup.ReadPiece([]byte(piece), nil)
	if err != nil {
		panic(err)
	}
	return map[string]string{lineup.HashesPath: fmt.Sprintf("[%q]", p.Hash), lineup.AllPath: piece, lineup.PiecePath(p.Hash): piece}
}
