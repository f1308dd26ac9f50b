// Routes are in the fragment, as #/channels/news?tab=inputs, so that links and Back work.
import { signal } from "@preact/signals";
import { hasUnsaved, mayLeave } from "./unsaved";

type Params = Record<string, string | number | undefined>;

function read() {
  const channel = new URLSearchParams(location.hash.slice(1)).get("channel");
  if (channel && !location.hash.startsWith("#/")) history.replaceState(null, "", href(["channels", channel]));
  const [, path = "", query = ""] = location.hash.match(/^#\/([^?]*)\??(.*)/) ?? [];
  // URLSearchParams decodes without throwing, also what is not valid.
  const decode = (part: string) => new URLSearchParams(`p=${part}`).get("p") ?? "";
  return { path: path.split("/").filter(Boolean).map(decode), query: new URLSearchParams(query) };
}

export const route = signal(read());

const follow = () => {
  route.value = read();
};

const viewOf = ({ path, query }: ReturnType<typeof read>) => href(path, { tab: query.get("tab") ?? "" });

addEventListener("hashchange", async () => {
  const from = route.peek();
  const logsIn = location.hash.startsWith("#login=");
  if (logsIn || viewOf(read()) === viewOf(from) || !hasUnsaved()) return follow();
  const wanted = location.href;
  history.pushState(null, "", href(from.path, Object.fromEntries(from.query)));
  if (!(await mayLeave())) return;
  history.replaceState(null, "", wanted);
  follow();
});

/** href returns the link to a view. It leaves out params that are empty or 0. */
export function href(path: string[], params: Params = {}) {
  const query = new URLSearchParams(Object.entries(params).flatMap(([k, v]) => (v ? [[k, String(v)]] : [])));
  return `#/${path.map(encodeURIComponent).join("/")}${query.size ? `?${query}` : ""}`;
}

export function go(path: string[], params?: Params) {
  history.pushState(null, "", href(path, params));
  follow();
}

export const param = (name: string) => route.value.query.get(name) ?? "";

/** setParams changes params without a step in the history, and returns a list to its first page. */
export function setParams(params: Params) {
  const { path, query } = read();
  history.replaceState(null, "", href(path, { ...Object.fromEntries(query), offset: 0, ...params }));
  follow();
}

export const pageSize = 25;

/** xtreamPath matches a stream's URL in an IPTV app, which has the name and then the password. */
const xtreamPath =
  /^\w+:\/\/[^/]+\/(?:(?:live|movie|series|timeshift)\/)?([^/]+)\/[^/]+\/(?:\d+\/[^/]+\/)?\d+(?:\.\w+)?$/;

/** sought returns what identifies a pasted link: a token's ID, a subscriber's code, or the name in an IPTV app's URL. */
function sought(text: string) {
  const [, claims] = text.match(/eyJ[\w-]+\.([\w-]+)\./) ?? [];
  const [code] = text.match(/\/s\/[a-z]{14,}/i) ?? [];
  const [, inPath] = text.match(xtreamPath) ?? [];
  const query = inPath ? `username=${inPath.replaceAll("+", "%2B")}` : text.split("?")[1];
  const name = text.includes("://") && new URLSearchParams(query).get("username");
  try {
    if (claims)
      return String(JSON.parse(atob(claims.replaceAll("-", "+").replaceAll("_", "/"))).jti ?? claims.slice(0, 200));
  } catch {
    return text.slice(0, 200); // it only looks like a token
  }
  return code ?? (name || text);
}

const pasted = signal("");

/** searchText returns what the search field has. */
export const searchText = () => param("q") || (param("pasted") && pasted.value);

/** setSearch keeps a link out of the page's URL, and so out of the browser's history: it is a secret. */
export function setSearch(text: string) {
  const isLink = /:\/\/|\/s\/|eyJ/.test(text);
  pasted.value = isLink ? text : "";
  setParams({ q: isLink ? "" : text, pasted: Number(isLink) });
}

/** listQuery returns the search text and the page of the view's list, as the API takes them. */
export const listQuery = () => ({
  q: sought(searchText().trim()),
  offset: Math.max(0, Number.parseInt(param("offset"), 10) || 0),
  limit: pageSize,
});
