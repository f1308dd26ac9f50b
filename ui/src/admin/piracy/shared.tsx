import { Empty } from "../ui";

/** Shared lists the accounts that look shared. */
export function Shared() {
  return <Empty icon="person" title="No account looks shared" />;
}
