// A list that leaves in doubt which entry is which channel, and the operator's two ways to take it.
import { Card, ChangeButton, format, type Schema, Table } from "../ui";
import { countOf } from "./parts";

/** A Take sends a list again, with the operator's choice. */
type Take = (choice: Schema<"RefreshRequest">) => Promise<unknown>;

const shown = 200;

export function Doubts({ preview, take }: { preview: Schema<"Import">; take: Take }) {
  const doubted = preview.entries.filter((e) => e.doubt);
  const buttons = (
    <>
      <ChangeButton onClick={() => take({ force: true })}>Go by titles</ChangeButton>
      <ChangeButton onClick={() => take({ by_url: true })}>Go by URLs</ChangeButton>
    </>
  );
  return (
    <Card title={`${format.plural(doubted.length, "entry", "entries")} in doubt`} actions={buttons}>
      <p>
        Nothing is changed yet. By titles and EPG IDs, each entry becomes the channel below, and the list adds{" "}
        {format.count(countOf(preview, "added"))} and hides {format.count(countOf(preview, "gone"))}. By URLs, each
        becomes the channel that had its URL, with that channel's edits, packages and favourites.
        {doubted.length > shown && ` These are the first ${shown}.`}
      </p>
      <Table
        label="entries in doubt"
        rows={doubted.slice(0, shown)}
        id={(e) => e.channel ?? e.title}
        columns={[
          { title: "Title in the list", kind: "title", cell: (e) => e.title },
          { title: "By titles", cell: (e) => (e.result === "added" ? "a new channel" : e.channel) },
          { title: "Doubt", cell: (e) => format.capital(e.doubt ?? "") },
        ]}
      />
    </Card>
  );
}
