import type { ComponentType } from "preact";
import { Changes, Links } from "./access";
import { Backups } from "./backups";
import { Channels, StreamKeys } from "./channels";
import { EPG } from "./epg";
import { Machines } from "./machines";
import { Overview } from "./overview";
import { Piracy } from "./piracy";
import { Reports } from "./reports";
import { Schedules } from "./schedules";
import { Settings } from "./settings";
import { Sources } from "./sources";
import { Subscribers } from "./subscribers";
import type { IconName } from "./ui";
import { Videos } from "./videos";
import { Viewers } from "./viewers";

/** A view is at #/path, and receives what follows that in the URL: #/channels/news gives ["news"]. */
export type ViewEntry = { path: string; title: string; icon: IconName; view: ComponentType<{ path: string[] }> };

/** The views, in the order of the navigation. */
export const views: ViewEntry[] = [
  { path: "", title: "Overview", icon: "overview", view: Overview },
  { path: "channels", title: "Channels", icon: "channel", view: Channels },
  { path: "sources", title: "Partner lists", icon: "upload", view: Sources },
  { path: "keys", title: "Stream keys", icon: "key", view: StreamKeys },
  { path: "videos", title: "Videos", icon: "video", view: Videos },
  { path: "epg", title: "EPG", icon: "calendar", view: EPG },
  { path: "schedules", title: "Schedules", icon: "clock", view: Schedules },
  { path: "subscribers", title: "Subscribers", icon: "person", view: Subscribers },
  { path: "links", title: "Links", icon: "link", view: Links },
  { path: "piracy", title: "Piracy", icon: "search", view: Piracy },
  { path: "viewers", title: "Viewers", icon: "viewers", view: Viewers },
  { path: "reports", title: "Reports", icon: "report", view: Reports },
  { path: "machines", title: "Machines", icon: "machine", view: Machines },
  { path: "settings", title: "Settings", icon: "settings", view: Settings },
  { path: "backups", title: "Backups", icon: "again", view: Backups },
  { path: "changes", title: "Changes", icon: "list", view: Changes },
];
