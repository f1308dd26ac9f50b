import { has, href, Icon } from "../ui";
import type { Period } from "./period";

/** ReportLink leads to the report of a title, or of all. `of` tells it from others for screen readers. */
export function ReportLink({ of, children, ...params }: Period & { channel?: string; of?: string; children?: string }) {
  if (!has("edge")) return null;
  return (
    <a class="button" href={href(["reports"], params)}>
      <Icon name="report" />
      {children ?? "Report"}
      {of && <span class="offscreen"> of {of}</span>}
    </a>
  );
}
