import { useState } from "preact/hooks";
import {
  Action,
  api,
  body,
  Card,
  ChangeButton,
  CopyField,
  Dialog,
  type Edit,
  EditAction,
  Facts,
  Field,
  format,
  go,
  has,
  href,
  Loaded,
  Note,
  node,
  now,
  type Schema,
  usePoll,
  type Values,
  View,
} from "../ui";
import { AccountSessions, report } from "../viewers/sessions";
import { Activity } from "./activity";
import {
  effectsOf,
  endOf,
  expiry,
  expiryDay,
  fieldsOf,
  monthsAfter,
  requestOf,
  State,
  SubscriberFields,
  type Subscription,
} from "./fields";
import { held, Passes } from "./passes";

const route = "/api/v1/subscribers/{name}";

const change = (name: string, request: Schema<"SubscriberRequest">) =>
  body(api.PATCH(route, { params: { path: { name } }, body: request }));

const read = (name: string) => body(api.GET(route, { params: { path: { name } } }));

export const sentence = (text: string) => `${format.capital(text)}.`;

/** Subscriber shows one subscriber with what they need to watch. */
export function Subscriber({ name }: { name: string }) {
  const poll = usePoll((signal) => api.GET(route, { params: { path: { name } }, signal }), [name], 10_000);
  const s = poll.data;
  return (
    <View
      title={s?.name ?? name}
      back={{ title: "Subscribers", href: href(["subscribers"]) }}
      badge={s && <State of={s} />}
      actions={s && <Actions of={s} />}
    >
      <Loaded of={poll}>
        {(s) => (
          <>
            {s.warnings?.map((text) => (
              <Note key={text} tone="warn">
                {sentence(text)}
              </Note>
            ))}
            <div class="columns">
              <Card title="Subscription" actions={<Change of={s} />}>
                <Facts
                  of={{
                    Expires: expiry(s),
                    Packages: held(s) || "None",
                    "Concurrent streams": s.streams ?? "No limit",
                    "Highest quality": s.max_height ? `${s.max_height}p` : "No limit",
                    "Highest bit rate": s.max_bitrate ? format.bitrate(s.max_bitrate) : "",
                    "External ID": s.external_id,
                    Note: s.note,
                    Added: format.date(s.created),
                    "Last playback": s.last_playback && format.dateTime(s.last_playback),
                    "Changed their password": s.changed_password && format.dateTime(s.changed_password),
                    "Logged out other devices": s.logged_out_others && format.dateTime(s.logged_out_others),
                  }}
                />
              </Card>
              <Card title="How they watch" actions={<Renewals name={s.name} />}>
                <Settings of={s} />
              </Card>
            </div>
            {has("edge") && (
              <Card title="Running sessions">
                <AccountSessions subject={s.name} />
              </Card>
            )}
            <Passes of={s} />
            <Activity name={s.name} />
          </>
        )}
      </Loaded>
    </View>
  );
}

function serverHint(): string {
  const { player, xtream, urls } = node.value;
  const browser = player
    ? `In a browser, they log in with name and password at ${urls.viewers}/play/.`
    : "A login in a browser needs player.serve on the edges.";
  const app = xtream
    ? "In an IPTV app, they choose Xtream Codes and enter this server."
    : "A login in an IPTV app needs xtream.serve on the edges.";
  return `${browser} ${app}`;
}

function linkHint(): string {
  const browser = node.value.player ? " In a browser it opens the viewers' app." : "";
  return `It needs no password. IPTV apps take it as an M3U list.${browser}`;
}

/** Settings are what a subscriber types into their app. */
function Settings({ of: s }: { of: Subscription }) {
  const server = node.value.urls.viewers ?? "";
  if (!s.link) return <p class="dim">Log in with a token that may change things to see the link.</p>;
  return (
    <>
      {!server && (
        <Note>This node does not know the viewers' URL. Put it in front of the links, or set public_url.</Note>
      )}
      <CopyField label="Name" value={s.name} />
      {s.password && <CopyField label="Password" value={s.password} />}
      {server && <CopyField label="Server" value={server} hint={serverHint()} />}
      <CopyField label="Link" value={server + s.link} hint={linkHint()} />
      <CopyField label="EPG" value={`${server}${s.link}/guide.xml`} />
    </>
  );
}

/** Access shows the settings of a subscriber who is new, or has a new password or link. */
export function Access({ of: s, onClose }: { of: Subscription; onClose: () => void }) {
  return (
    <Dialog title={`How ${s.name} watches`} onClose={onClose}>
      {s.password && <Note tone="warn">Pass the password on now. It is not shown again.</Note>}
      <Settings of={s} />
      <div class="row buttons">
        <button type="button" class="primary" onClick={onClose}>
          Done
        </button>
      </div>
    </Dialog>
  );
}

/** confirm reports whether all edges have a subscriber as a change has left them. An origin alone cannot tell. */
async function confirm(done: string, { name, link = "", suspended }: Subscription) {
  const request = { body: { name, link, suspended } };
  const untold = { done: true, warning: "this node cannot tell whether the edges have applied it" };
  report(done, has("edge") ? await body(api.POST("/api/v1/subscriber-checks", request)) : untold);
}

/** Suspension is the button that suspends a subscriber, or resumes them. */
export function Suspension({ of: { name, suspended } }: { of: Subscription }) {
  const suspend = async () => confirm(`${name} is suspended.`, await change(name, { suspended: true }));
  const resume = async () => confirm(`${name} is no longer suspended.`, await change(name, { suspended: false }));
  if (suspended) return <ChangeButton onClick={resume}>Resume</ChangeButton>;
  return (
    <Action label="Suspend…" title={`Suspend ${name}`} verb="Suspend" danger submit={suspend}>
      <p>Their streams end within two seconds. They keep their password and link for when you resume.</p>
    </Action>
  );
}

function Actions({ of: s }: { of: Subscription }) {
  const { name } = s;
  async function renew({ base, value }: Edit<Subscription>) {
    const expires = endOf(value("expires"));
    if (Date.parse(expires) <= Math.max(now(), base.expires ? Date.parse(base.expires) : Infinity)) {
      const ends = base.expires ? `its last day is ${expiry(base, format.date)}` : "it has no end";
      throw new Error(`That day adds no time: ${ends}. Choose a later one, or shorten the subscription under Edit.`);
    }
    const renewed = await change(name, { expires, version: base.version });
    const until = `${name} is renewed until ${expiry(renewed, format.date)}`;
    return renewed.suspended ? `${until}, and cannot watch until you choose Resume.` : `${until}.`;
  }
  async function remove(value: Values) {
    await api.DELETE(route, { params: { path: { name }, query: { version: value("version") } } });
    go(["subscribers"]);
    return `${name} is deleted.`;
  }
  return (
    <>
      <Action
        label="Delete…"
        title={`Delete ${name}`}
        verb="Delete subscriber"
        danger
        version={s.version}
        submit={remove}
      >
        <p>Their streams end, and their password and link stop working. Only a snapshot brings them back.</p>
      </Action>
      <Suspension of={s} />
      {s.expires && (
        <EditAction
          label="Renew…"
          kind="primary"
          title={`Renew ${name}`}
          verb="Renew"
          of={s}
          read={() => read(name)}
          fields={(s) => ({ expires: expiryDay(s) })}
          save={renew}
        >
          {(opened) => <Renewal of={opened} />}
        </EditAction>
      )}
    </>
  );
}

function Renewal({ of: s }: { of: Subscription }) {
  const after = (months: number) => monthsAfter(Math.max(now(), Date.parse(s.expires ?? "")), months);
  const [day, setDay] = useState(after(1));
  const periods = [1, 3, 6, 12].map((n): [string, string] => [after(n), format.plural(n, "month")]);
  const known = periods.some(([d]) => d === day);
  return (
    <>
      <p>
        The subscription {s.state === "expired" ? "ended" : "ends"} on {expiry(s, format.date)}. The password and the
        link stay.
      </p>
      <div class="fields">
        <Field
          label="Add"
          name="period"
          value={day}
          onInput={setDay}
          options={known ? periods : [...periods, [day, "Other"]]}
        />
        <Field label="Last day" name="expires" type="date" max="9999-01-01" required value={day} onInput={setDay} />
      </div>
    </>
  );
}

function Change({ of: s }: { of: Subscription }) {
  async function save({ base, text }: Edit<Subscription>) {
    await change(s.name, { ...requestOf(text), version: base.version });
    return `${s.name} is saved.`;
  }
  return (
    <EditAction
      label="Edit"
      icon="edit"
      title={`Edit ${s.name}`}
      of={s}
      read={() => read(s.name)}
      fields={fieldsOf}
      labels={{ packages: "Packages" }}
      effects={effectsOf}
      save={save}
    >
      {(opened) => <SubscriberFields of={opened} />}
    </EditAction>
  );
}

/** Renewals replace a subscriber's link alone, or their password with it. */
export function Renewals({ name }: { name: string }) {
  const [changed, setChanged] = useState<Subscription>();
  const params = { path: { name } };
  async function show(s: Subscription) {
    await confirm("The former link no longer works.", s).finally(() => setChanged(s));
  }
  const newLink = async () => show(await body(api.POST(`${route}/link`, { params })));
  const submit = async () => show(await body(api.POST(`${route}/password`, { params })));
  return (
    <>
      <Action label="New link…" title={`Give ${name} a new link`} verb="Replace link" danger submit={newLink}>
        <p>Their link stops working for good. Their password stays.</p>
      </Action>
      <Action
        label="New password…"
        title={`Give ${name} a new password`}
        verb="Generate password"
        danger
        submit={submit}
      >
        <p>Their password and their link stop working, and they have to enter the new ones on each device.</p>
      </Action>
      {changed && <Access of={changed} onClose={() => setChanged(undefined)} />}
    </>
  );
}
