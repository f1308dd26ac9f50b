// What a view shows instead of titles: that they load, that there are none, or why they cannot be read.

import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { Icon, type IconName } from "../../../design/icons.tsx";
import { explain } from "../../service/explain.ts";
import { isRefusal, type Problem } from "../../service/problem.ts";
import { service } from "../../service/service.ts";
import { t } from "../../texts/texts.ts";
import { LogOut, useLogin } from "../../watch/login.tsx";
import { Help, Purchase, useShopURL, wantedTitle } from "../account/shop.tsx";
import { isChild, isInactive } from "../account/subscription.ts";
import { viewURL } from "../urls.ts";

export { Contact } from "../account/shop.tsx";

/** Names the view, also in the browser's tab. */
export function Heading({ text, unseen }: { text: string; unseen?: boolean }) {
  const name = service.value?.name;
  useEffect(() => {
    document.title = name ? `${text} · ${name}` : text;
  }, [text, name]);
  return (
    <h1 class={unseen ? "offscreen" : undefined}>
      <bdi>{text}</bdi>
    </h1>
  );
}

export function Empty({ icon, text, children }: { icon: IconName; text: string; children?: ComponentChildren }) {
  return (
    <div class="vacant" role="status">
      <Icon name={icon} />
      <p>{text}</p>
      {children}
    </div>
  );
}

const Loading = () => <div class="awaited" role="progressbar" aria-label={t("state.loading")} />;

export const Pending = ({ problem }: { problem?: Problem }) => (problem ? <Trouble problem={problem} /> : <Loading />);

/** Is Pending for one title, which may have been removed. */
export function PendingTitle({ problem }: { problem?: Problem }) {
  return problem === "unknown" ? <Gone /> : <Pending problem={problem} />;
}

/** The edge does not tell a title that is gone from one that the viewer has not bought. */
function Gone() {
  const mayBeSold = !!useShopURL() && !!wantedTitle();
  return (
    <div class="vacant" role="alert">
      <Icon name="info" />
      <Heading text={t(mayBeSold ? "state.withheld" : "state.gone")} />
      {mayBeSold && <Purchase onBought={() => location.reload()} />}
      <a class="button" href={viewURL("home")}>
        {t("view.home")}
      </a>
    </div>
  );
}

function Trouble({ problem }: { problem: Problem }) {
  const [headline, advice] = explain(problem);
  if (useLogin(problem)) return <Loading />;
  return (
    <div class="vacant" role="alert">
      <Icon name="warning" />
      <Heading text={headline} />
      <p>{advice}</p>
      <Help problem={problem} retry={() => location.reload()} />
      <div class="actions" data-row>
        {isRefusal(problem) && problem !== "token_missing" && problem !== "token_expired" && (
          <button type="button" onClick={() => location.reload()}>
            {t("player.retry")}
          </button>
        )}
        {isInactive(problem) && !isChild() && (
          <a class="button" href={viewURL("account")}>
            {t("view.account")}
          </a>
        )}
        {problem.startsWith("subscriber_") && <LogOut />}
      </div>
    </div>
  );
}
