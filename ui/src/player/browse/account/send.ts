// The API's operations that change something. Unlike the player, their callers need the edge's exact reason.

import { apiRoot, type ResponseOf, type Routes } from "../../service/api.ts";
import type { Account } from "../../service/credential.ts";
import { edgeURL, subPath } from "../../service/link.ts";
import { abortAfter, Failure, problemOf, request } from "../../service/problem.ts";
import { atSite } from "../../service/site.ts";

type BodyOf<O> = O extends { requestBody?: { content: { "application/json": infer T } } } ? T : never;

/** Posts to a route. `id` replaces its {id}, and an anonymous request has no link, which may have been revoked. */
export async function post<R extends keyof Routes>(
  route: R,
  body?: BodyOf<Routes[R]["post"]>,
  { id = "", anonymous = false } = {},
): Promise<ResponseOf<Routes[R]["post"]>> {
  const path = apiRoot + route.replace("{id}", encodeURIComponent(id));
  const init = { method: "POST", body: JSON.stringify(body ?? {}), signal: abortAfter(20) };
  const url = anonymous ? location.origin + subPath + path : edgeURL(path);
  const response = await fetch(atSite(url), init);
  if (!response.ok) throw new Failure(/^[a-z_]+/.exec(await response.text())?.[0] ?? "unreachable");
  return response.json();
}

/** Returns the subscriber's link, also after their subscription has expired, so that they can renew. */
export async function logInWith(username: string, password: string): Promise<Account> {
  const body = new URLSearchParams({ username, password, even_expired: "true" });
  return (await request(`${location.origin}${subPath}/s/login`, { method: "POST", body })).json();
}

/** Waits a few seconds at most until the page's address knows a new link. Another edge may have made it. */
export async function awaitLink(link: string) {
  const url = `${location.origin}${subPath}${link}${apiRoot}account`;
  for (let attempt = 0; attempt < 10; attempt++) {
    const problem = await request(url, { signal: abortAfter(2) }).then(() => "", problemOf);
    if (problem !== "subscriber_unknown") return;
    await new Promise((done) => setTimeout(done, 500));
  }
}
