// The EPG sources that an imported list names.
import { useState } from "preact/hooks";
import { itemsOf } from "../settings/value";
import { api, body, ChangeButton, Note } from "../ui";

const key = "catalog.guide";

/** OfferGuides adds sources only when the operator asks, because the list's author has chosen the URLs. */
export function OfferGuides({ urls }: { urls: string[] }) {
  const [added, setAdded] = useState(false);
  async function add() {
    const { settings, version } = await body(api.GET("/api/v1/settings"));
    const before = itemsOf(settings.find((s) => s.key === key)?.value);
    await api.PATCH("/api/v1/settings", { body: { set: { [key]: [...before, ...urls] }, version } });
    setAdded(true);
  }
  if (added) return <Note tone="good">The list's EPG is among your EPG sources.</Note>;
  const hosts = new Set(urls.filter((url) => URL.canParse(url)).map((url) => new URL(url).host));
  return (
    <Note icon="calendar">
      The list names an EPG at {[...hosts].join(", ")}. <ChangeButton onClick={add}>Use this EPG</ChangeButton>
    </Note>
  );
}
