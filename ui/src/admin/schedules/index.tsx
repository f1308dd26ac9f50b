import {
  Action,
  api,
  Badge,
  Card,
  ChangeButton,
  Empty,
  format,
  go,
  href,
  Loaded,
  listQuery,
  type Submit,
  Table,
  usePoll,
  View,
} from "../ui";
import { WithOrigin } from "../videos/shared";
import { titleIn } from "./entries";
import { ScheduleCards, ScheduleForm, useSchedule } from "./ScheduleEditor";

/** No channel can have this name. */
const adding = "_new";

const back = { title: "Schedules", href: href(["schedules"]) };

export function Schedules({ path: [name] }: { path: string[] }) {
  return (
    <WithOrigin title="Schedules">
      {!name && <List />}
      {name && name !== adding && <One name={name} />}
      {name === adding && (
        <View title="Add a scheduled channel" back={back}>
          <ScheduleForm latest={{ version: "0" }} />
        </View>
      )}
    </WithOrigin>
  );
}

function One({ name }: { name: string }) {
  const schedule = useSchedule(name);
  const title = schedule.data?.title || name;
  const remove: Submit = async (value) => {
    const params = { path: { channel: name }, query: { version: value("version") } };
    await api.DELETE("/api/v1/schedules/{channel}", { params });
    go(["schedules"]);
    return `${title} is deleted.`;
  };
  const actions = schedule.data && (
    <>
      <a class="button" href={href(["channels", name])}>
        Open the channel
      </a>
      {schedule.data.source === "api" && (
        <Action
          label="Delete…"
          icon="remove"
          title={`Delete ${title}?`}
          verb="Delete"
          danger
          version={schedule.data.version}
          submit={remove}
        >
          <p>The channel goes off the air at once. Its videos stay.</p>
        </Action>
      )}
    </>
  );
  return (
    <View title={title} about={title !== name && name} back={back} actions={actions}>
      <Loaded of={schedule}>{(s) => <ScheduleCards of={s} />}</Loaded>
    </View>
  );
}

function List() {
  const query = listQuery();
  const { data, error } = usePoll((signal) => api.GET("/api/v1/schedules", { params: { query }, signal }), [query]);
  const add = (
    <ChangeButton icon="add" kind="primary" onClick={() => go(["schedules", adding])}>
      Add a scheduled channel
    </ChangeButton>
  );
  return (
    <View title="Schedules" actions={add}>
      <Card>
        <Table
          label="scheduled channels"
          rows={data?.schedules}
          id={(s) => s.channel}
          total={data?.total}
          search={!!data?.total || !!query.q}
          error={error}
          empty={
            <Empty icon="clock" title="There are no scheduled channels yet">
              A scheduled channel airs your videos around the clock, in turn or at set times. It needs no encoder.
            </Empty>
          }
          columns={[
            {
              title: "Channel",
              kind: "title",
              cell: (s) => (
                <>
                  <a href={href(["schedules", s.channel])}>{s.title || s.channel}</a>
                  <small>
                    {s.title && s.title !== s.channel && `${s.channel} · `}
                    {format.plural(s.entries, "entry", "entries")}
                    {s.source === "file" && ", from the config file"}
                  </small>
                </>
              ),
            },
            {
              title: "State",
              cell: ({ status: { now, warnings } }) =>
                now ? (
                  <Badge tone={warnings ? "warn" : "good"}>{warnings ? "on air, with warnings" : "on air"}</Badge>
                ) : (
                  <Badge tone="bad">off the air</Badge>
                ),
            },
            { title: "Now", cell: (s) => (s.status.now ? titleIn(s.titles, s.status.now.programme) : "–") },
            {
              title: "Next",
              cell: ({ titles, status: { next } }) =>
                next[0] ? `${titleIn(titles, next[0].programme)} at ${format.time(next[0].start)}` : "–",
            },
          ]}
        />
      </Card>
    </View>
  );
}
