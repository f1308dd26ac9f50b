#include "go_asm.h"
#include "textflag.h"

TEXT ·prefetch(SB), NOSPLIT, $0-8
	MOVQ       s+0(FP), AX
	PREFETCHT0 (AX)
	PREFETCHT0 71(AX)
	PREFETCHT0 session__size(AX)
	RET

TEXT ·prefetchLedger(SB), NOSPLIT, $0-8
	MOVQ       l+0(FP), AX
	PREFETCHT0 (AX)
	RET
