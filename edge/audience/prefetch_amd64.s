#include "go_asm.h"
#include "textflag.h"

TEXT ·prefetch(SB), NOSPLIT, $0-8
	MOVQ       s+0(FP), AX
	PREFETCHT0 (AX)
	PREFETCHT0 63(AX)
	PREFETCHT0 session__size(AX)
	RET
