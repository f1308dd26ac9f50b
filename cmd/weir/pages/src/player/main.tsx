import "../design/base.css";
import "./player.css";
import { render } from "preact";
import { Catalog } from "./catalog.tsx";
import { subPath } from "./link.ts";
import { Account } from "./login.tsx";
import { Series } from "./series.tsx";
import { Embed, Watch } from "./watch.tsx";

const [, root, kind, spelled] = location.pathname.slice(subPath.length).split("/");
if (kind === "live" || kind === "vod") {
  const title = { kind, name: decodeURIComponent(spelled ?? "") } as const;
  render(root === "embed" ? <Embed {...title} /> : <Watch {...title} />, document.body);
} else if (root === "play") {
  const series = new URLSearchParams(location.search).get("series");
  render(series ? <Series name={series} /> : [<Account key="account" />, <Catalog key="catalog" />], document.body);
}
