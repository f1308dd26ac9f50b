import { explain } from "../service/explain.ts";
import { isRefusal, type Problem } from "../service/problem.ts";
import { t } from "../texts/texts.ts";
import { LateHelp } from "./help.tsx";
import { LogOut, useLogin } from "./login.tsx";

/** Says why nothing plays. The player retries by itself unless the edge refuses the viewer. */
export function Message({ problem, retry }: { problem: Problem; retry: () => void }) {
  const [headline, advice] = explain(problem);
  if (useLogin(problem)) return null;
  return (
    <div class="message" role="alert" slot="centered-chrome" {...{ noautohide: "" }}>
      <h2>{headline}</h2>
      <p>{advice}</p>
      {(isRefusal(problem) || problem === "unlicensed") && <LateHelp problem={problem} retry={retry} />}
      {isRefusal(problem) && problem !== "token_missing" && problem !== "token_expired" && (
        <button type="button" onClick={retry}>
          {t("player.retry")}
        </button>
      )}
      {(problem === "subscriber_expired" || problem === "subscriber_suspended") && <LogOut />}
    </div>
  );
}
