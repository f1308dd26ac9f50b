import { api, Card, format, has, href, Note, node, usePoll } from "../ui";
import { MakeLink, MediaFields, plainURLs, type Title, URLFields } from "./make";
import { sentence } from "./parts";

/** LinkPanel is a card that shows how viewers get to a channel or a video. */
export function LinkPanel(title: Title) {
  const { tokens, urls, links_error } = node.value;
  if (tokens) return <Links {...title} />;
  return (
    <Card title="Share">
      {has("edge") && <URLFields urls={plainURLs(title)} />}
      {!has("edge") && urls.viewers && (
        <>
          <p>These URLs play directly from this origin.</p>
          <MediaFields urls={plainURLs(title)} />
        </>
      )}
      {!has("edge") && links_error && <Note tone="dim">{sentence(links_error)}</Note>}
    </Card>
  );
}

function Links({ kind, name }: Title) {
  const { links_error } = node.value;
  const query = { [kind]: name, limit: 0 };
  const total = usePoll((signal) => api.GET("/api/v1/links", { params: { query }, signal }), [query], 0).data?.total;
  return (
    <Card title="Share">
      <p>
        Viewers need a link to watch this {kind}. A link comes with a player page, embed code, and URLs for HLS and
        DASH.
      </p>
      {links_error && <Note tone="warn">{sentence(links_error)}</Note>}
      <div class="row">
        <MakeLink title={{ kind, name }} />
        {!!total && <a href={href(["links"], { [kind]: name })}>Show {format.plural(total, "link")}</a>}
      </div>
    </Card>
  );
}
