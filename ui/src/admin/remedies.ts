// Which buttons the page offers for problems. Only their codes decide that.
import type { Schema } from "./ui";

type Code = Schema<"ProblemCode">;

const any = (codes: Code[]) => (status?: Pick<Schema<"Status">, "problems">) =>
  (status?.problems ?? []).some((p) => codes.includes(p.code));

export const offersAdoption = any([
  "store_not_adopted",
  "peer_store_foreign",
  "database_foreign",
  "former_state_found",
  "records_damaged",
]);

export const offersKept = any(["subscribers_kept", "records_recovered"]);

export const offersShorterList = (source: Pick<Schema<"Source">, "problem_code">) =>
  source.problem_code === "source_shrunk";

export const offersDoubts = (source?: Pick<Schema<"Source">, "problem_code">) =>
  source?.problem_code === "source_ambiguous";
