import { type TextKey, t } from "../texts/texts.ts";
import type { Problem } from "./problem.ts";

/** Returns the words for a problem. One that has none is a refusal of the link. */
export function explain(problem: Problem): readonly [headline: string, advice: string] {
  const headline = t(`problem.${problem}` as TextKey);
  if (!headline) return [t("problem.refused"), t("advice.refused")];
  const common = problem.startsWith("token_") ? "advice.newLink" : "advice.askWhy";
  return [headline, t(`advice.${problem}` as TextKey) || t(common)];
}
