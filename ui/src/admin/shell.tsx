// What is around every view: the navigation, the banners, the keys, and the login.
import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Wordmark } from "../design/icons";
import { EndingEvents } from "./channels/event";
import { Login, logOut } from "./login";
import {
  ApiError,
  api,
  asError,
  askForLogin,
  Card,
  Empty,
  format,
  go,
  href,
  Icon,
  Note,
  node,
  readOnly,
  route,
  usePoll,
  View,
} from "./ui";
import { stored, token, waiting } from "./ui/api";
import { described, unreachable } from "./ui/node";
import { Question } from "./ui/question";
import { Toasts } from "./ui/toast";
import { hasUnsaved } from "./ui/unsaved";
import { views } from "./views";

const theme = stored("weir.theme");
theme.subscribe((now) => document.documentElement.setAttribute("data-theme", now));

/** endedLogins makes the view anew, and so drops all that it has read. That needs no request, which a hidden tab puts off. */
const endedLogins = signal(0);

/** hidesInput is true while a view whose login has ended is kept for its input. */
const hidesInput = signal(false);

let wasLoggedIn = false;
token.subscribe((now) => {
  if (now) hidesInput.value = false;
  // A change that has met the end of its login begins to wait for the next one only after this call.
  else if (wasLoggedIn) queueMicrotask(dropView);
  wasLoggedIn = !!now;
});

function dropView() {
  if (hasUnsaved()) hidesInput.value = true;
  else if (!waiting.peek().length) endedLogins.value++;
}

export function App() {
  const { data, error } = usePoll((signal) => api.GET("/api/v1/node", { signal }));
  const locked = (error instanceof ApiError && error.status === 401) || hidesInput.value;
  const answered = useRef(0);
  useLayoutEffect(() => {
    if (!data) return;
    described.value = data;
    answered.current = Date.now();
  }, [data]);
  useLayoutEffect(() => {
    unreachable.value = !!error && !locked;
  }, [error, locked]);
  const banner = error && !locked && (
    <Note tone="bad">
      {error.message} The page keeps trying
      {data ? `, and shows what the node reported at ${format.clock(answered.current)}.` : "."}
    </Note>
  );
  return (
    <>
      {described.value ? <Shell banner={banner} locked={locked} /> : banner && <main class="gate">{banner}</main>}
      <Login locked={locked} />
      <Question />
      <Toasts />
    </>
  );
}

function Shell({ banner, locked }: { banner: ComponentChildren; locked: boolean }) {
  const [first = "", ...rest] = route.value.path;
  const entry = views.find((v) => v.path === first);
  const page = href(route.value.path);
  const main = useRef<HTMLElement>(null);
  const title = [...rest.slice(0, 1), entry?.title, node.value.name, "weir"].filter(Boolean).join(" · ");
  useEffect(() => {
    document.title = title;
  }, [title]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: each new view starts at its top, with the focus.
  useLayoutEffect(() => {
    if (!document.querySelector("dialog[open]")) main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [page]);
  useEffect(() => {
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  const { login, origin = "", origin_error, unreached } = node.value;
  return (
    <div class="shell">
      <Navigation current={first} locked={locked} />
      <main ref={main} class={locked ? "stack locked" : "stack"} tabIndex={-1}>
        {banner}
        {!banner && origin_error && <Note tone="bad">{origin_error}</Note>}
        {unreached && (
          <Note tone="warn">
            The origins are neither a pair nor a fleet, so this page shows and changes only {format.host(origin)}. End
            and Resume also reach {unreached.map(format.host).join(", ")}. Make other changes on each origin's own page.
          </Note>
        )}
        {!login && (
          <Note tone="dim" icon="lock">
            This node has no admin token, so the page can change nothing. Set <code>admin.token_file</code>.
          </Note>
        )}
        <EndingEvents />
        <Boundary key={`${page} ${endedLogins.value}`}>
          {entry ? (
            <entry.view path={rest} />
          ) : (
            <View title="Not found">
              <Card>
                <Empty title="There is no such view" action={<a href={href([])}>Go to the overview</a>} />
              </Card>
            </View>
          )}
        </Boundary>
      </main>
    </div>
  );
}

/** onKey lets / find, among the channels if the view has no search field, and Escape go back. */
function onKey(e: KeyboardEvent) {
  const target = e.target instanceof Element ? e.target : document.body;
  const taken = target.closest("input, select, textarea, form") || document.querySelector("dialog[open]");
  if (taken || e.ctrlKey || e.metaKey || e.altKey) return;
  const search = () => document.querySelector<HTMLElement>("main input[type=search]");
  const typed = hasUnsaved(); // a stray key must not lose it
  if (e.key === "Escape" && !typed) document.querySelector<HTMLElement>("main a.back")?.click();
  if (e.key !== "/") return;
  e.preventDefault();
  if (search() || typed) return search()?.focus();
  go(["channels"]);
  setTimeout(() => search()?.focus());
}

function Navigation({ current, locked }: { current: string; locked: boolean }) {
  const [open, setOpen] = useState(false);
  const { name, version, caller, login } = node.value;
  const nextTheme = () => {
    theme.value = { "": "light", light: "dark" }[theme.value] ?? "";
  };
  return (
    <header class={open ? "side open" : "side"}>
      <div class="brand">
        <Wordmark />
        <button type="button" aria-label="Menu" aria-expanded={open} onClick={() => setOpen(!open)}>
          <Icon name={open ? "close" : "menu"} />
        </button>
      </div>
      <nav aria-label="Views">
        {views.map(({ path, title, icon }) => (
          <a
            key={path}
            href={href([path])}
            aria-current={path === current ? "page" : undefined}
            onClick={() => setOpen(false)}
          >
            <Icon name={icon} />
            {title}
          </a>
        ))}
        <footer>
          <button type="button" onClick={nextTheme}>
            <Icon name="theme" />
            Theme: {theme.value || "system"}
          </button>
          {login && (
            <button type="button" onClick={caller.name ? logOut : askForLogin}>
              <Icon name={caller.name ? "leave" : "lock"} />
              {caller.name ? "Log out" : "Log in"}
            </button>
          )}
          {caller.name && !locked && (
            <p>
              Logged in as <b>{caller.name}</b>
              {readOnly.value && ", read-only"}
            </p>
          )}
          <p>
            {name && `${name} · `}weir {version}
          </p>
          <p>
            <a href="metrics">Metrics</a> · <a href="page/licences.txt">Licences</a>
          </p>
        </footer>
      </nav>
    </header>
  );
}

/** Boundary keeps the navigation working when a view throws. */
function Boundary({ children }: { children: ComponentChildren }) {
  const [error, reset] = useErrorBoundary((e) => reportError(e));
  if (!error) return <>{children}</>;
  return (
    <View title="This view has failed">
      <Note tone="bad">{asError(error).message}</Note>
      <div class="row">
        <button type="button" onClick={reset}>
          Try again
        </button>
      </div>
    </View>
  );
}
