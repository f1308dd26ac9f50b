// The settings of the service. The API has their groups, titles and help, so a new one appears by itself.
import {
  api,
  Badge,
  Card,
  Empty,
  has,
  Icon,
  Loaded,
  listQuery,
  Note,
  Picture,
  param,
  type Schema,
  Search,
  Tabs,
  usePoll,
  View,
} from "../ui";
import { TestAlerts } from "./alerts";
import { CDNs } from "./cdns";
import { Change, Reset } from "./change";
import { Export } from "./export";
import { AddOperator, Operators } from "./operators";
import { linesOf, type Setting } from "./value";
import "./style.css";

export function Settings() {
  if (!has("origin")) {
    return (
      <View title="Settings">
        <Card>
          <Empty icon="settings" title="Origins keep the settings">
            Open the page of an origin, or of an edge that has its origins in <code>admin.origins</code>.
          </Empty>
        </Card>
      </View>
    );
  }
  const operators = param("tab") === "operators";
  return (
    <View
      title="Settings"
      about="A change reaches all machines within seconds."
      actions={operators ? <AddOperator /> : <Export />}
    >
      <Tabs tabs={{ "": "Service", operators: "Operators" }} />
      {operators ? <Operators /> : <Service />}
    </View>
  );
}

function Service() {
  const poll = usePoll((signal) => api.GET("/api/v1/settings", { signal }), [], 5000);
  return <Loaded of={poll}>{(all) => <Groups of={all} />}</Loaded>;
}

function Groups({ of: { settings, version, warnings } }: { of: Schema<"ServiceSettings"> }) {
  const { q } = listQuery();
  const words = q.toLowerCase().split(/\s+/);
  const found = settings.filter((s) => {
    const text = [s.group, s.title, s.help, s.key, sources[s.source]].join(" ").toLowerCase();
    return words.every((word) => text.includes(word));
  });
  return (
    <>
      {warnings?.map((text) => (
        <Note key={text} tone="warn">
          {text}
        </Note>
      ))}
      <div class="row">
        <Search label="settings" />
      </div>
      {!found.length && <p class="dim">No settings match “{q}”. The config file has further keys.</p>}
      {[...new Set(found.map((s) => s.group))].map((group) => (
        <Card key={group} title={group}>
          <Group of={found.filter((s) => s.group === group)} version={version} />
        </Card>
      ))}
    </>
  );
}

function Group({ of, version }: { of: Setting[]; version: string }) {
  const cdns = of.find((s) => s.key === "cdn.providers");
  const rows = of.filter((s) => s !== cdns);
  return (
    <>
      {cdns && <CDNs of={cdns} version={version} />}
      {rows.length > 0 && (
        <ul class="lines settings">
          {rows.map((s) => (
            <Row key={s.key} of={s} version={version} />
          ))}
        </ul>
      )}
      <TestAlerts of={rows.filter((s) => s.key.startsWith("alerts."))} />
    </>
  );
}

const sources: Record<Setting["source"], string> = {
  default: "default",
  inherited: "from the first machine",
  settings: "changed",
  file: "config file",
  flag: "command line",
};

function Value({ of: s }: { of: Setting }) {
  const text = linesOf(s, s.value).join("\n");
  if (s.value && s.key === "brand.logo") return <Picture image={text} />;
  return (
    <span class="value">
      {!!s.value && s.key === "brand.colour" && <span class="swatch" style={{ background: text }} />}
      {text}
    </span>
  );
}

function Row({ of: s, version }: { of: Setting; version: string }) {
  return (
    <li>
      <div>
        <h3>{s.title}</h3>
        <small>{s.help}</small>
      </div>
      <div>
        <div class="row">
          <Value of={s} />
          {s.source === "default" ? (
            <small>{sources.default}</small>
          ) : (
            <Badge tone={s.source === "settings" ? "info" : "dim"}>{sources[s.source]}</Badge>
          )}
        </div>
        {s.where && <small>{s.where}</small>}
        {s.read_only && s.stored && <small>This overrides the service's value on this machine.</small>}
        {s.problem && <small class="warn">{s.problem}</small>}
      </div>
      <div class="row buttons">
        {s.stored && <Reset of={s} />}
        {s.read_only ? (
          <span class="row dim">
            <Icon name="lock" />
            Read-only
          </span>
        ) : (
          <Change of={s} version={version} />
        )}
      </div>
    </li>
  );
}
