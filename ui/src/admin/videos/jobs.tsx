// The jobs that make videos of files, with the uploads of this tab.
import {
  Action,
  api,
  Badge,
  Card,
  ChangeButton,
  type Column,
  format,
  href,
  listQuery,
  now,
  type Schema,
  Table,
  type Tone,
  usePoll,
} from "../ui";
import { forget, start, uploads } from "./uploads";

type Job = Schema<"Job">;

const uploadOf = (job: Job) => uploads.value.find((u) => u.job.id === job.id);

function State({ job }: { job: Job }) {
  const upload = uploadOf(job);
  const state = upload?.state ?? job.state;
  const tones: Record<string, Tone> = { done: "good", failed: "bad", stopped: "bad", interrupted: "warn" };
  const rests = ["waiting", "queued", "cancelled"].includes(state);
  return <Badge tone={tones[state] ?? (rests ? "dim" : "info")}>{state}</Badge>;
}

function detailsOf(job: Job) {
  const upload = uploadOf(job);
  if (upload) {
    const { sent, rate, state, error } = upload;
    const amount = `${format.bytes(sent)} of ${format.bytes(job.size)}`;
    if (error) return `${amount}. ${state === "interrupted" ? "The upload resumes by itself. " : ""}${error}`;
    if (!rate) return amount;
    return `${amount}, ${format.bytes(rate)}/s, ${format.duration(Math.ceil((job.size - sent) / rate))} left`;
  }
  if (job.state === "uploading") return "If this upload was broken off, choose the same file again to resume it.";
  if (job.state !== "encoding") return "";
  if (!job.machines?.length) return "It waits for an encoder.";
  return job.speed ? `${format.count(job.speed)}× real time, ${format.duration(job.left)} left` : "";
}

function Progress({ job }: { job: Job }) {
  const upload = uploadOf(job);
  const share = upload ? upload.sent / job.size : job.progress;
  return (
    <>
      {!job.ended && job.state !== "queued" && (
        <span class="meter">
          <progress value={share} aria-label={`Progress of ${job.film}`} />
          {format.percent(share)}
        </span>
      )}
      {job.error ? <span class="bad">{job.error}</span> : job.ended && `It ended ${format.ago(job.ended)}.`}
      {[detailsOf(job), ...(job.notes ?? [])].map((text) => text && <small key={text}>{text}</small>)}
    </>
  );
}

function Actions({ job }: { job: Job }) {
  const upload = uploadOf(job);
  const params = { path: { film: job.film } };
  const retry = () =>
    api.POST("/api/v1/jobs/{film}/retry", { params: { ...params, query: { replace: job.overtaken } } });
  if (job.ended && !job.kept) return null;
  return (
    <div class="row">
      {upload?.state === "stopped" && <ChangeButton onClick={() => start(upload.file, job)}>Resume</ChangeButton>}
      {job.kept && <ChangeButton onClick={retry}>{job.overtaken ? "Publish anyway" : "Retry"}</ChangeButton>}
      <Action
        label="Cancel…"
        title={`Cancel the job of ${job.film}?`}
        verb="Cancel the job"
        danger
        submit={async () => {
          await api.DELETE("/api/v1/jobs/{film}", { params });
          forget(job.id);
        }}
      >
        <p>The origin deletes what was uploaded and encoded of {job.file}.</p>
      </Action>
    </div>
  );
}

const columns: Column<Job>[] = [
  {
    title: "Video",
    kind: "title",
    cell: (j) => (
      <>
        {j.state === "done" ? <a href={href(["videos", j.film])}>{j.film}</a> : j.film}
        <small>{j.file !== j.film && j.file}</small>
      </>
    ),
  },
  { title: "Step", cell: (j) => <State job={j} /> },
  { title: "Progress", kind: "text", cell: (j) => <Progress job={j} /> },
  { title: "Actions", kind: "actions", cell: (j) => <Actions job={j} /> },
];

export function AllJobs() {
  const query = { ...listQuery(), order: "active" };
  const { data, error } = usePoll((signal) => api.GET("/api/v1/jobs", { params: { query }, signal }), [query], 1000);
  return (
    <Card>
      <Table
        label="jobs"
        columns={columns}
        rows={data?.jobs}
        id={(j) => j.id}
        total={data?.total}
        search
        error={error}
      />
    </Card>
  );
}

const shownAtMost = 5;

/** useCurrentJobs returns the uploads of this tab, the first jobs under way, and those that have failed lately. */
export function useCurrentJobs() {
  const query = { order: "active", limit: 25 };
  const { data } = usePoll((signal) => api.GET("/api/v1/jobs", { params: { query }, signal }), [], 1000);
  const lately = (j: Job) => j.state === "failed" && now() - Date.parse(j.ended ?? "") < 3600_000;
  const others = data?.jobs.filter((j) => !uploadOf(j) && (!j.ended || j.kept || lately(j))) ?? [];
  const all = [...others.slice(0, shownAtMost), ...uploads.value.slice(0, shownAtMost).map((u) => u.job)];
  return { all, more: others.length + uploads.value.length > all.length };
}

export function CurrentJobs({ all, more }: ReturnType<typeof useCurrentJobs>) {
  if (!all.length) return null;
  return (
    <Card title="Uploads and jobs" actions={more && <a href={href(["videos"], { tab: "jobs" })}>Show all</a>}>
      <Table label="current jobs" columns={columns} rows={all} id={(j) => j.id} />
    </Card>
  );
}
