import { useState } from "preact/hooks";
import {
  Action,
  ApiError,
  api,
  body,
  Card,
  Empty,
  format,
  go,
  has,
  href,
  listQuery,
  Note,
  param,
  setParams,
  Table,
  Tabs,
  usePoll,
  View,
} from "../ui";
import { Export, Import } from "./csv";
import { expiry, requestOf, State, SubscriberFields } from "./fields";
import { AddPackage, PackageList } from "./packages";
import { held } from "./passes";
import { Access, Subscriber, sentence } from "./subscriber";
import "./style.css";

/** Subscribers lists, adds and imports subscribers, and has their packages in a tab. */
export function Subscribers({ path: [name] }: { path: string[] }) {
  if (!has("origin")) {
    return (
      <View title="Subscribers">
        <Empty icon="lock" title="This node has no subscribers">
          Origins keep them. Open the page of an origin, or set admin.origins on this edge.
        </Empty>
      </View>
    );
  }
  return name ? <Subscriber key={name} name={name} /> : <Lists />;
}

/** filterOf returns the API's parameters for a choice among the states. */
function filterOf(state: string) {
  if (state === "endless") return { expires: "never" };
  if (state.startsWith("idle-")) return { idle: state.slice("idle-".length) };
  return { state: state || undefined };
}

function Lists() {
  const packages = param("tab") === "packages";
  const query = { ...listQuery(), ...filterOf(param("state")), package: param("package") || undefined };
  const { data, error } = usePoll(
    (signal) => !packages && api.GET("/api/v1/subscribers", { params: { query }, signal }),
    [query, packages],
    15_000,
  );
  if (error instanceof ApiError && error.reason === "no_subscribers") {
    return (
      <View title="Subscribers">
        <Empty icon="lock" title="Subscribers are off">
          To give customers a name, a password and a lasting link, set subscribers.secret_file on origins and edges, and
          restart them.
        </Empty>
      </View>
    );
  }
  const filtered = !!(param("state") || query.package);
  const actions = (
    <>
      <Export filtered={filtered || !!query.q} />
      <Import />
      <Add />
    </>
  );
  return (
    <View
      title="Subscribers"
      about="A subscriber watches their packages with a name and a password, or with a link that lasts."
      actions={packages ? <AddPackage /> : actions}
    >
      <Tabs tabs={{ "": "Subscribers", packages: "Packages" }} />
      {!packages && data?.warnings?.map((text) => <Note key={text}>{sentence(text)}</Note>)}
      {packages ? (
        <PackageList />
      ) : (
        <Card>
          <Table
            label="subscribers"
            rows={data?.subscribers}
            total={data?.total}
            error={error}
            id={(s) => s.name}
            search={filtered || !!query.q || !!data?.total}
            tools={(filtered || !!query.q || !!data?.total) && <Filters />}
            empty={
              filtered ? (
                "No subscribers match this filter."
              ) : (
                <Empty icon="person" title="There are no subscribers">
                  Add the first, or import a CSV file from a spreadsheet or from another system.
                </Empty>
              )
            }
            columns={[
              { title: "Name", kind: "title", cell: (s) => <a href={href(["subscribers", s.name])}>{s.name}</a> },
              { title: "State", cell: (s) => <State of={s} /> },
              { title: "Expires", cell: (s) => expiry(s, format.date) },
              { title: "Packages", cell: (s) => held(s) || <span class="warn">None</span> },
              { title: "Streams", cell: (s) => s.streams ?? "No limit" },
              { title: "Last playback", cell: (s) => (s.last_playback ? format.date(s.last_playback) : "–") },
              { title: "External ID", kind: "detail", cell: (s) => s.external_id || "–" },
            ]}
          />
        </Card>
      )}
    </View>
  );
}

function Filters() {
  const states = {
    "": "All states",
    active: "Active",
    expired: "Expired",
    suspended: "Suspended",
    endless: "Without an end",
    "idle-7d": "No playback for 7 days",
    "idle-30d": "No playback for 30 days",
    "idle-90d": "No playback for 90 days",
  };
  return (
    <>
      <select class="subscriber-state" aria-label="State" onInput={(e) => setParams({ state: e.currentTarget.value })}>
        {Object.entries(states).map(([state, title]) => (
          <option key={state} value={state} selected={state === param("state")}>
            {title}
          </option>
        ))}
      </select>
      {param("package") && (
        <span>
          These have the package {param("package")}. <a href={href(["subscribers"])}>Show all</a>
        </span>
      )}
    </>
  );
}

function Add() {
  const [added, setAdded] = useState<Parameters<typeof Access>[0]["of"]>();
  return (
    <>
      <Action
        label="Add a subscriber"
        icon="add"
        kind="primary"
        title="Add a subscriber"
        verb="Add subscriber"
        submit={async (value) => {
          const name = value("name");
          // A URL cannot have such a name in its path.
          if (/^\.*$/.test(name)) throw new Error("Give the subscriber a name.");
          const text = (field: string) => (field === "packages" && !value("packages_shown") ? undefined : value(field));
          const request = { ...requestOf(text), version: "new" };
          setAdded(await body(api.PUT("/api/v1/subscribers/{name}", { params: { path: { name } }, body: request })));
        }}
      >
        <SubscriberFields />
      </Action>
      {added && <Access of={added} onClose={() => go(["subscribers", added.name])} />}
    </>
  );
}
