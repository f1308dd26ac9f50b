// Tells a subscriber when their subscription and their packages end.

import { isTelevision } from "../../remote/keys.ts";
import { now, service } from "../../service/service.ts";
import { t } from "../../texts/texts.ts";
import { viewURL } from "../urls.ts";
import { Offer, useShopURL } from "./shop.tsx";
import { dateOf, endOf, useSubscription } from "./subscription.ts";

/** Home warns so many seconds before the end. */
const soon = 7 * 86_400;

const sentenceFor = (end: number) => t(end > now() ? "account.ends" : "account.ended", { date: dateOf(end) });

/** Is the part of the account view that says what the subscriber has, and where they get more. */
export function Expiry() {
  const { data } = useSubscription(10);
  const url = useShopURL();
  const ends = data ? endOf(data) : Infinity;
  // A pass may still run after the expiry, so the other packages say that they have ended.
  const expired = data?.expires && data.expires <= now() ? data.expires : undefined;
  return (
    <>
      {data && (
        <div id="subscription" class="stack">
          <p>{Number.isFinite(ends) ? sentenceFor(ends) : t("account.endless")}</p>
          {data.state === "suspended" && <p class="bad">{t("problem.subscriber_suspended")}</p>}
          <ul class="held" aria-label={t("account.packages")}>
            {data.packages.map(({ name, ends = expired }) => (
              <li key={name}>
                <bdi>{name === "all" ? t("account.allTitles") : name}</bdi>
                {ends && <small>{t(ends > now() ? "account.until" : "account.over", { date: dateOf(ends) })}</small>}
              </li>
            ))}
          </ul>
        </div>
      )}
      {data?.state !== "suspended" && <Offer url={url} />}
    </>
  );
}

/** Warns on Home of an end that is near or has passed, if the subscriber can do something about it. */
export const EndNotice = () => (service.value?.renew_url ? <Notice /> : null);

function Notice() {
  const { data } = useSubscription();
  const url = useShopURL();
  if (!data || !url || endOf(data) > now() + soon) return null;
  // The account view has room for a television's QR code.
  const link = isTelevision() ? { href: viewURL("account") } : { href: url, target: "_blank", rel: "noreferrer" };
  return (
    <aside class="end-notice">
      <p>{sentenceFor(endOf(data))}</p>
      <a id="renew" class="button" {...link}>
        {t("shop.renew")}
      </a>
    </aside>
  );
}
