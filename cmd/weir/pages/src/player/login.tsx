// A subscriber's login by name and password. The browser keeps their link, and never the password.

import "./login.css";
import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { account, setAccount, subPath } from "./link.ts";
import { explain, type Problem, problemOf, request } from "./problem.ts";

const loginURL = `${subPath}/s/login`;

/** Replaces the page with the login if that solves a problem. It returns true while that is not known yet. */
export function useLogin(problem: Problem): boolean {
  // Another site could cover an iframe's form with its own.
  const helps = (problem === "token_missing" || problem === "subscriber_unknown") && window === top;
  const [known, setKnown] = useState(false);
  useEffect(() => {
    if (!helps) return;
    request(loginURL)
      .then((response) => response.json())
      .then(({ subscribers }) => subscribers && render(<Login />, document.body))
      .catch(() => {}) // This edge has no subscribers, and the message says what is wrong.
      .then(() => setKnown(true));
  }, [helps]);
  return helps && !known;
}

function Login() {
  const [problem, setProblem] = useState<Problem>();
  const [busy, setBusy] = useState(false);
  useEffect(() => {
    document.title = "Log in";
    document.querySelector("input")?.focus();
  }, []);
  const logIn = async (form: HTMLFormElement) => {
    setBusy(true);
    const field = (name: string) => String(new FormData(form).get(name));
    try {
      const body = new URLSearchParams({ username: field("username").trim(), password: field("password") });
      setAccount(await (await request(loginURL, { method: "POST", body })).json());
    } catch (error) {
      setProblem(problemOf(error));
      setBusy(false);
    }
  };
  return (
    <main class="login">
      <form
        class="stack"
        onSubmit={(event) => {
          event.preventDefault();
          if (!busy) logIn(event.currentTarget);
        }}
      >
        <h1>Log in to watch</h1>
        <label>
          Name
          <input
            name="username"
            defaultValue={account?.name}
            autocomplete="username"
            autocapitalize="none"
            spellcheck={false}
            required
          />
        </label>
        <label>
          Password
          <input name="password" type="password" autocomplete="current-password" required />
        </label>
        {problem && (
          <p class="bad" role="alert">
            {problem === "unreachable" ? "The server does not respond. Try again." : explain(problem).join(". ")}
          </p>
        )}
        <button type="submit" class="primary" aria-disabled={busy}>
          Log in
        </button>
      </form>
    </main>
  );
}

/** Shows who is logged in. */
export function Account() {
  if (!account) return null;
  return (
    <aside class="account" aria-label="Account">
      <span class="dim">{account.name}</span>
      <LogOut />
    </aside>
  );
}

/** Offers the login to a viewer who sees only the free titles, if the edge has subscribers. */
export function LogIn() {
  const [offered, setOffered] = useState(false);
  useEffect(() => {
    if (window !== top) return;
    request(loginURL)
      .then((response) => response.json())
      .then(({ subscribers }) => setOffered(subscribers))
      .catch(() => {}); // This edge has no subscribers.
  }, []);
  if (!offered) return null;
  return (
    <button type="button" onClick={() => render(<Login />, document.body)}>
      Log in
    </button>
  );
}

export function LogOut() {
  return (
    <button type="button" onClick={() => setAccount(undefined)}>
      Log out
    </button>
  );
}
