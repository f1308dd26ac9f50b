// Requests to the node. The token is sent only in Authorization, and only to this listener.
import { signal } from "@preact/signals";
import createClient from "openapi-fetch";
import type { components, paths } from "../../openapi";
import { withPageTerms } from "./terms";

/** Schema is a type of the API by its name in internal/protocol/api. */
export type Schema<Name extends keyof components["schemas"]> = components["schemas"][Name];

/** An ApiError is a response with an error status, or with status 0 a request that got no response. */
export class ApiError extends Error {
  readonly status: number;
  readonly reason: string;
  readonly fields: { field: string; error: string }[];
  readonly loss: string;
  readonly cost: string;
  readonly lockout: string;

  constructor(
    message: string,
    status: number,
    reason = "",
    fields: { field: string; error: string }[] = [],
    loss = "",
    cost = "",
    lockout = "",
  ) {
    super(message);
    this.status = status;
    this.reason = reason;
    this.fields = fields;
    this.loss = loss;
    this.cost = cost;
    this.lockout = lockout;
  }
}

/** fieldError is a refusal by the page itself, which a form shows at that field. */
export const fieldError = (field: string, error: string) => new ApiError(error, 400, "", [{ field, error }]);

/** proxyLimit is the reason of a 413 that the node has not sent. */
export const proxyLimit = "proxy_limit";

/** errorOf reads the status and body of a failed response. That of a proxy is a page, or at least has no reason. */
export function errorOf(status: number, body: string): ApiError {
  const { error, reason, fields, loss, cost, lockout } = parseError(body);
  if (status === 413 && !reason) {
    const advice = "Raise its limit, which is client_max_body_size in nginx.";
    return new ApiError(`A proxy in front of weir refuses a request of this size. ${advice}`, status, proxyLimit);
  }
  const message = error || `The node or its proxy responds with status ${status}.`;
  return new ApiError(message, status, reason, fields ?? [], loss, cost, lockout);
}

function parseError(body: string): Partial<Schema<"Error">> {
  try {
    return withPageTerms(JSON.parse(body) ?? {});
  } catch {
    return /^\s*(<|$)/.test(body) ? {} : { error: body.slice(0, 200) };
  }
}

export const asError = (thrown: unknown) => (thrown instanceof Error ? thrown : new Error(String(thrown)));

/** stored returns a signal that all tabs share. Where the browser refuses to store, it lasts as long as the page. */
export function stored(key: string) {
  const value = signal("");
  try {
    value.value = localStorage.getItem(key) ?? "";
    value.subscribe((now) => (now ? localStorage.setItem(key, now) : localStorage.removeItem(key)));
    addEventListener("storage", () => {
      value.value = localStorage.getItem(key) ?? "";
    });
  } catch (e) {
    console.warn(`${key} is not stored`, e);
  }
  return value;
}

export const token = stored("weir.login");

/** authorization returns the header fields for a request that the client does not send, such as an upload. */
export const authorization = (): Record<string, string> =>
  token.peek() ? { Authorization: `Bearer ${token.peek()}` } : {};

/** changes counts what may have outdated all that is shown. Every poll repeats its request when it moves. */
export const changes = signal(0);

/** waiting has the requests that wait for a login. The shell shows the login dialog while there are any. */
export const waiting = signal<((loggedIn: boolean) => void)[]>([]);

/** askForLogin opens the login dialog over the view, and tells whether the operator logged in. */
export const askForLogin = () =>
  new Promise<boolean>((resolve) => {
    waiting.value = [...waiting.peek(), resolve];
  });

type Question = { title: string; text: string; verb: string; danger: boolean };

/** question is what the operator has to confirm. The shell shows it as a dialog. */
export const question = signal<(Question & { answer: (yes: boolean) => void }) | undefined>(undefined);

export async function ask(asked: Question) {
  question.peek()?.answer(false);
  let answer = (_: boolean) => {};
  const yes = await new Promise<boolean>((resolve) => {
    answer = resolve;
    question.value = { ...asked, answer };
  });
  if (question.peek()?.answer === answer) question.value = undefined;
  return yes;
}

/** questionOf returns what the operator has to accept: that media are deleted, a cost, or that several accounts are shut out. */
function questionOf({ loss, cost, lockout }: ApiError): Omit<Question, "title"> {
  const sentence = (text: string) => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
  if (lockout) return { text: sentence(lockout), verb: "Shut them all out", danger: true };
  if (cost) return { text: sentence(cost), verb: "Turn the watermark on", danger: false };
  return { text: `This deletes ${loss}, which cannot be undone.`, verb: "Delete catch-up", danger: true };
}

/** sendConfirmed asks the operator about a refusal, and then repeats the request. */
async function sendConfirmed(request: Request, refusal: ApiError) {
  const asked = questionOf(refusal);
  const yes = await ask({ ...asked, title: `${asked.verb}?` });
  if (!yes) throw new ApiError("Nothing was changed.", refusal.status, refusal.reason);
  const url = new URL(request.url);
  url.searchParams.set("confirm", "true");
  const { method, headers, signal } = request;
  return send(new Request(url, { method, headers, signal, body: (await request.text()) || undefined }));
}

/** The last change, if the node's response to it is lost. It may have been applied. */
let unanswered: { request: Request; key: string } | undefined;

/** keyOf returns a change's Idempotency-Key. A repeat has the same, so that the node does not apply it twice. */
async function keyOf(request: Request) {
  const last = unanswered;
  unanswered = undefined;
  if (last?.request.method === request.method && last.request.url === request.url) {
    const [before, now] = await Promise.all([last.request.text(), request.clone().text()]);
    if (before === now) return last.key;
  }
  return crypto.getRandomValues(new Uint32Array(4)).join("-");
}

const lost =
  "The node does not respond, so this may or may not be saved. Try it again: within ten minutes it applies only once, unless the node has restarted.";

let skew = 0;

/** now returns the node's time in milliseconds, to about a second: the browser's clock may be wrong. */
export const now = () => Date.now() + skew;

/** whole waits for the end of a response, so that a cut within its body counts as one before it. */
async function whole(response: Response) {
  await response.clone().arrayBuffer();
  return response;
}

async function send(request: Request): Promise<Response> {
  const reads = request.method === "GET";
  const logsIn = request.url === new URL("api/v1/login", document.baseURI).href;
  const sent = logsIn ? "" : token.peek();
  const attempt = request.clone();
  if (sent) attempt.headers.set("Authorization", `Bearer ${sent}`);
  const key = reads || logsIn ? "" : await keyOf(request);
  if (key) attempt.headers.set("Idempotency-Key", key);
  const response = await fetch(attempt, { signal: request.signal })
    .then((arriving) => (key ? whole(arriving) : arriving))
    .catch(() => undefined);
  // A proxy, or the edge that passes a change on, may have lost the response too. A repeat may need a new login first.
  const isOpen = !response || response.status >= 502 || response.status === 401;
  if (key && isOpen) unanswered = { request: request.clone(), key };
  if (!response) throw new ApiError(key ? lost : "The node does not respond.", 0);
  const ahead = Date.parse(response.headers.get("Date") ?? "") + 500 - Date.now();
  if (Math.abs(ahead - skew) > 2000) skew = ahead;
  if (response.status === 401 && !logsIn) {
    if (sent === token.peek()) token.value = "";
    // Under admin.trust_local a read needs no token. A change waits for a new login, so that no input is lost.
    if (sent !== token.peek() && (reads || token.peek())) return send(request);
    if (!reads && (await askForLogin())) return send(request);
  }
  if (!reads) changes.value++;
  if (response.ok) return response;
  const refusal = errorOf(response.status, await response.text());
  if (refusal.reason === "deletes_media" || refusal.cost || refusal.lockout) return sendConfirmed(request, refusal);
  throw refusal;
}

/** api is the typed client. A request that fails throws an ApiError. */
export const api = createClient<paths>({ baseUrl: new URL(".", document.baseURI).href, fetch: send });

/** body returns the body of a response, with its messages in the page's terms. */
export async function body<T>(request: Promise<{ data?: T }>): Promise<T> {
  const { data } = await request;
  if (data === undefined) throw new Error("The node's response is empty.");
  return withPageTerms(data);
}

/** ifServed turns a route that the node does not have into null. */
export const ifServed = <T>(request: Promise<{ data?: T }>): Promise<{ data?: T | null }> =>
  request.catch((e) => {
    if (e instanceof ApiError && e.reason === "no_such_path") return { data: null };
    throw e;
  });
