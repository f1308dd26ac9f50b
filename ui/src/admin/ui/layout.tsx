// The components that only show something.
import type { ComponentChildren } from "preact";
import { Icon, type IconName } from "../../design/icons";
import { ApiError, askForLogin } from "./api";
import { words } from "./format";
import { unreachable } from "./node";
import type { Poll } from "./poll";
import { href, param, route } from "./route";

export type Tone = "good" | "warn" | "bad" | "dim" | "info";
type Children = { children?: ComponentChildren };

/** View is the frame of every view. Escape follows its `back` link. */
export function View(
  props: Children & {
    title: string;
    badge?: ComponentChildren;
    about?: ComponentChildren;
    actions?: ComponentChildren;
    back?: { title: string; href: string };
  },
) {
  return (
    <div class="stack">
      <header class="view-head">
        <div>
          {props.back && (
            <a class="back" href={props.back.href}>
              <Icon name="left" />
              {props.back.title}
            </a>
          )}
          <div class="row">
            <h1>{props.title}</h1>
            {props.badge}
          </div>
          {props.about && <p class="dim">{props.about}</p>}
        </div>
        {props.actions && <div class="row">{props.actions}</div>}
      </header>
      {props.children}
    </div>
  );
}

export function Card({ title, actions, children }: Children & { title?: string; actions?: ComponentChildren }) {
  return (
    <section class="card stack" aria-label={title}>
      {(title || actions) && (
        <header class="row">
          {title && <h2>{title}</h2>}
          {actions && <div class="row">{actions}</div>}
        </header>
      )}
      {children}
    </section>
  );
}

/** Tabs sets the param `tab` to a key of `tabs`. The first key is "". It drops other params, except those in `keep`. */
export function Tabs({ tabs, keep = [] }: { tabs: Record<string, string>; keep?: string[] }) {
  const kept = Object.fromEntries(keep.map((name) => [name, param(name)]));
  return (
    <nav class="tabs" aria-label="Parts of this view">
      {Object.entries(tabs).map(([tab, title]) => (
        <a key={tab} href={href(route.value.path, { ...kept, tab })} aria-current={tab === param("tab") || undefined}>
          {title}
        </a>
      ))}
    </nav>
  );
}

export function Badge({ tone = "dim", children }: Children & { tone?: Tone }) {
  return <span class={`badge ${tone}`}>{typeof children === "string" ? words(children) : children}</span>;
}

export function Note({ tone = "info", icon, children }: Children & { tone?: Tone; icon?: IconName }) {
  const icons = { good: "check", warn: "warning", bad: "warning", dim: "info", info: "info" } as const;
  return (
    <div class={`note ${tone}`} role={tone === "bad" ? "alert" : undefined}>
      <Icon name={icon ?? icons[tone]} />
      <div>{children}</div>
    </div>
  );
}

/** Owned says that the config file defines something, such as "this channel". */
export function Owned({ what, children }: Children & { what: string }) {
  return (
    <Note tone="dim" icon="lock">
      The config file defines {what}, so it is read-only here. {children}
    </Note>
  );
}

export function Empty(props: Children & { icon?: IconName; title: string; action?: ComponentChildren }) {
  return (
    <div class="empty">
      <Icon name={props.icon ?? "info"} />
      <h2>{props.title}</h2>
      {props.children && <p>{props.children}</p>}
      {props.action && <div class="row">{props.action}</div>}
    </div>
  );
}

/** Facts lists names with their values, or sets them `across` a wide card. It leaves out empty values, but not 0. */
export function Facts({ of, across }: { of: Record<string, ComponentChildren>; across?: boolean }) {
  const shown = Object.entries(of).filter(([, value]) => value || value === 0);
  return (
    <dl class={across ? "facts across" : "facts"}>
      {shown.flatMap(([name, value]) => [<dt key={name}>{name}</dt>, <dd key={`${name}:`}>{value}</dd>])}
    </dl>
  );
}

/** Figure is one large number, within a dl of class figures. */
export function Figure({ title, value, tone, children }: Children & { title: string; value: string; tone?: Tone }) {
  return (
    <div class="card">
      <dt>{title}</dt>
      <dd class={tone}>
        {value}
        <small>{children}</small>
      </dd>
    </div>
  );
}

/** Failure shows why a request failed, unless the shell's banner says it. */
export function Failure({ error }: { error?: Error }) {
  if (!error || (unreachable.value && error instanceof ApiError && error.status === 0)) return null;
  if (error instanceof ApiError && error.status === 401) {
    return (
      <Note tone="dim" icon="lock">
        Log in to see this.{" "}
        <button type="button" onClick={askForLogin}>
          Log in…
        </button>
      </Note>
    );
  }
  return <Note tone="bad">{error.message}</Note>;
}

/** Loaded shows the data of a poll when it has any, below its error. */
export function Loaded<T>({ of, children }: { of: Poll<T>; children: (data: T) => ComponentChildren }) {
  return (
    <>
      <Failure error={of.error} />
      {of.data !== undefined ? children(of.data) : !of.error && <p class="dim">Loading…</p>}
    </>
  );
}
