import type { Details, Programme } from "../../service/api.ts";
import type { Title } from "../../service/link.ts";
import type { Problem } from "../../service/problem.ts";
import type { WeirVideo } from "../video.ts";

/** What the player shows. */
export interface Showing extends Title {
  media: WeirVideo;
  /** What the catalogue says. It is null if the title is not listed, and undefined until that is known. */
  entry: Details | null | undefined;
  /** A channel's programme that is over, and plays like a video. */
  past?: Programme;
  problem?: Problem;
  /** The service has nothing but this channel. */
  alone?: boolean;
}
