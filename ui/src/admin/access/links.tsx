import {
  Action,
  api,
  Badge,
  body,
  Card,
  Empty,
  format,
  has,
  href,
  listQuery,
  Note,
  node,
  param,
  type Schema,
  Table,
  Tabs,
  usePoll,
  View,
} from "../ui";
import { MakeLink, plainURLs, URLFields } from "./make";
import { Missing, report, sentence } from "./parts";
import { Revocations, Revoke } from "./revocations";

/** Links makes, lists and revokes the links of viewers. */
export function Links() {
  const { tokens, links_error = "" } = node.value;
  if (!has("edge")) {
    return (
      <View title="Links">
        <Empty icon="link" title="This node makes no links">
          {sentence(links_error)}
        </Empty>
      </View>
    );
  }
  if (!tokens) {
    return (
      <View title="Links" about="Viewers need no link of their own here: anyone who has these URLs can watch.">
        <Card title="All channels and videos">
          <URLFields urls={plainURLs()} />
          <p class="dim">
            Each channel and video shows its own URLs. To require links, set tokens.keys and issue.key, or run weir
            serve without public.
          </p>
        </Card>
      </View>
    );
  }
  const revocations = param("tab") === "revocations";
  return (
    <View
      title="Links"
      about="A link lets a viewer watch until it expires, or until you revoke it."
      actions={revocations ? <Revoke /> : <MakeLink />}
    >
      <Tabs tabs={{ "": "Links", revocations: "Revocations" }} />
      {!revocations && links_error && <Note tone="warn">{sentence(links_error)}</Note>}
      {revocations ? <Revocations /> : <LinkList />}
    </View>
  );
}

const opens = (l: Schema<"Link">) => (l.channel ? `Channel ${l.channel}` : l.video ? `Video ${l.video}` : "Everything");

function LinkList() {
  const only = { channel: param("channel") || undefined, video: param("video") || undefined };
  const query = { ...listQuery(), ...only };
  const { data, error } = usePoll((signal) => api.GET("/api/v1/links", { params: { query }, signal }), [query], 10_000);
  const title = only.channel ?? only.video;
  return (
    <Card>
      <Missing nodes={data?.missing} />
      <Table
        label="links"
        rows={data?.links}
        total={data?.total}
        error={error}
        id={(l) => l.id ?? ""}
        search={!!query.q || !!data?.total}
        tools={
          title && (
            <span>
              These are the links to {title}. <a href={href(["links"])}>Show all</a>
            </span>
          )
        }
        empty={
          <Empty icon="link" title="There are no links">
            Make one for each viewer or site. Links that have expired, and tokens that your own site signs, are not
            listed.
          </Empty>
        }
        columns={[
          { title: "Opens", kind: "title", cell: opens },
          { title: "Viewer", cell: (l) => l.subject || "–" },
          {
            title: "State",
            cell: (l) => <Badge tone={l.revoked ? "bad" : "good"}>{l.revoked ? "revoked" : "valid"}</Badge>,
          },
          { title: "Expires", cell: (l) => format.dateTime(l.expires) },
          { title: "Streams", cell: (l) => l.streams ?? "No limit" },
          { title: "Made", kind: "detail", cell: (l) => `${format.date(l.made)} by ${l.by}` },
          { title: "ID", kind: "detail", cell: (l) => <code>{l.id}</code> },
          { title: "Actions", kind: "actions", cell: (l) => !l.revoked && <RevokeLink link={l} /> },
        ]}
      />
    </Card>
  );
}

function RevokeLink({ link }: { link: Schema<"Link"> }) {
  const params = { path: { id: link.id ?? "" } };
  const submit = async () => report("The link is revoked.", await body(api.DELETE("/api/v1/links/{id}", { params })));
  return (
    <Action label="Revoke…" title="Revoke this link" verb="Revoke" danger submit={submit}>
      <p>
        {opens(link)} stops playing at once for {link.subject || "all who have this link"}. You can lift this under
        Revocations.
      </p>
    </Action>
  );
}
