// The other edges that the browser remembers, and the proof that their addresses still belong to the service.

export interface Edge {
  /** The scheme, host and port. */
  url: string;
  /** A path with a challenge, to which only that edge responds with the proof. */
  check: string;
  proof: string;
}

export interface Remembered {
  /** The best comes first. */
  edges: Edge[];
  /** When the list was requested, by the device's clock. */
  at: number;
  /** The version of the page that requested it. */
  version?: string;
}

const maxEdges = 4;

/** Returns the entries of a list that are well-formed, and would not take a credential from HTTPS to plain HTTP. */
export function usable(list: unknown): Edge[] {
  const schemes = ["https:", location.protocol];
  const isUsable = (edge: Edge | null) =>
    schemes.includes(/^(\w+:)\/\/[\w.:[\]-]+$/.exec(`${edge?.url}`)?.[1] ?? "") &&
    edge?.url !== location.origin &&
    `${edge?.check}`.startsWith("/") &&
    !!edge?.proof;
  return Array.isArray(list) ? list.filter(isUsable).slice(0, maxEdges) : [];
}

/** Services below different paths of one host share the browser's storage. */
const keyOf = (subPath: string) => `weir-edges${subPath}`;

/** What the page knows if the browser allows it no storage. */
let unstored: Remembered = { edges: [], at: 0 };

export function recall(subPath: string): Remembered {
  try {
    const kept = JSON.parse(localStorage.getItem(keyOf(subPath)) ?? "");
    return { ...kept, edges: usable(kept.edges) };
  } catch {
    return unstored;
  }
}

export function remember(subPath: string, remembered: Remembered) {
  try {
    localStorage.setItem(keyOf(subPath), JSON.stringify(remembered));
  } catch {
    unstored = remembered;
  }
}

/** The options of a request that tells its host nothing about the viewer. */
export const anonymous = { cache: "no-store", credentials: "omit", referrerPolicy: "no-referrer" } as const;

/** Returns whether an edge responds with its proof. A stranger could redirect to an edge that knows it. */
export async function proves({ url, check, proof }: Edge, signal: AbortSignal): Promise<boolean> {
  try {
    const response = await fetch(url + check, { ...anonymous, redirect: "error", signal });
    return response.ok && (await response.text()).trim() === proof;
  } catch {
    return false;
  }
}
