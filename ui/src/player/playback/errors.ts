// Keeps hls.js from blaming an edge for the state of its own buffer.

import type Hls from "hls.js";
import type { HlsConfig } from "hls.js";

/**
 * Returns an error controller that recovers from a busy SourceBuffer in a steered stream as it does in any other. When
 * media arrive in a burst, as after a pause of the encoder, hls.js may append before its last append has ended. It
 * takes that for a failure of the edge, and avoids the edge for five minutes.
 */
export function errorController(engine: typeof Hls): HlsConfig["errorController"] {
  return class extends engine.DefaultConfig.errorController {
    constructor(hls: Hls) {
      super(hls);
      // A listener that is added here runs after hls.js has chosen an action, and before content steering follows it.
      hls.on(engine.Events.ERROR, (_, { details, error, errorAction }) => {
        const busy = details === engine.ErrorDetails.BUFFER_APPEND_ERROR && error.name === "InvalidStateError";
        if (busy && errorAction) errorAction.flags = 0; // ErrorActionFlags.None
      });
    }
  };
}
