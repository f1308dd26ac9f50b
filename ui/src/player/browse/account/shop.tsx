// Leads to the operator's shop, and to their help. Neither learns the viewer's link, and a child is sent to neither.

import "./account.css";
import { useEffect, useRef } from "preact/hooks";
import { param, routeTitle } from "../../page/router.ts";
import { isTelevision } from "../../remote/keys.ts";
import { account } from "../../service/link.ts";
import type { Problem } from "../../service/problem.ts";
import { now, service } from "../../service/service.ts";
import { type TextKey, t } from "../../texts/texts.ts";
import { QRCode } from "../ui/qr.tsx";
import { viewURL } from "../urls.ts";
import { fillURL, splitAddresses } from "./addresses.ts";
import { dateOf, isChild, isInactive, useSubscription } from "./subscription.ts";

/** Returns the ID of the title that the page's URL names. */
export function wantedTitle(): string | undefined {
  const played = routeTitle();
  if (played) return `${played.kind}/${played.name}`;
  const named = { vod: param("video"), series: param("series"), live: param("channel") };
  return Object.entries(named)
    .find(([, name]) => name)
    ?.join("/");
}

export const signUpURL = () => (isChild() ? undefined : fillURL(service.value?.sign_up_url, { title: wantedTitle() }));

/** Returns where a subscriber renews, or where a guest signs up. One who came by their link has no name until the edge says it. */
export function useShopURL(): string | undefined {
  const { data, problem } = useSubscription();
  if (!account) return param("token") ? undefined : signUpURL();
  if (isChild() || !(data || problem)) return undefined;
  return fillURL(service.value?.renew_url, { subscriber: data?.name ?? account.name, title: wantedTitle() });
}

/** Is a link to the shop, or on a television its QR code and address. */
export function Offer({ url, verb = account ? "shop.renew" : "shop.signUp" }: { url?: string; verb?: TextKey }) {
  if (!url) return null;
  if (!isTelevision()) {
    return (
      <a class="button offer" href={url} target="_blank" rel="noreferrer">
        {t(verb)}
      </a>
    );
  }
  return (
    <div class="offer scanned">
      <div>
        <b>{t(verb)}</b>
        <span class="dim">{t("code.open")}</span>
        <span dir="ltr">{url.replace(/^https:\/\//, "")}</span>
      </div>
      <QRCode text={url} />
    </div>
  );
}

export function Contact() {
  const contact = service.value?.contact;
  if (!contact) return null;
  const parts = isTelevision() || isChild() ? [{ text: contact }] : splitAddresses(contact);
  return (
    <p class="dim contact">
      {t("state.contact")}{" "}
      <bdi>
        {parts.map(({ text, href }) =>
          href ? (
            <a key={href} href={href} target="_blank" rel="noreferrer" dir="ltr">
              {text}
            </a>
          ) : (
            text
          ),
        )}
      </bdi>
    </p>
  );
}

/** Shows what a viewer can do about a problem. */
export function Help({ problem, retry }: { problem: Problem; retry: () => void }) {
  return (
    <>
      {problem === "token_missing" && <Offer url={signUpURL()} />}
      {["subscriber_expired", "subscriber_package", "subscriber_pass_ended"].includes(problem) && (
        <Purchase expired={problem === "subscriber_expired"} onBought={retry} />
      )}
      {isInactive(problem) && isChild() && window === top && (
        <a class="button" href={viewURL("profiles")}>
          {t("pin.enter")}
        </a>
      )}
      <Contact />
    </>
  );
}

/** The seconds before a renewed subscriber tries again, which keeps a page from spinning while two edges disagree. */
const renewalPause = 2;

/** Offers to renew or to buy, and notices when the subscription has changed, so that a television continues by itself. */
export function Purchase({ expired, onBought }: { expired?: boolean; onBought: () => void }) {
  const { data } = useSubscription(10);
  const url = useShopURL();
  const bought = data && JSON.stringify(data);
  const before = useRef(bought);
  useEffect(() => {
    const changed = before.current && bought && bought !== before.current;
    before.current = bought ?? before.current;
    if (changed) onBought();
  });
  // The renewal may also have come before this showed, as when the viewer has paid under Account.
  // A pass keeps an account active after its expiry.
  const renewed = expired && data?.state === "active" && (data.expires || Infinity) > now();
  // biome-ignore lint/correctness/useExhaustiveDependencies: each render brings another onBought.
  useEffect(() => {
    if (!renewed) return;
    const timer = setTimeout(onBought, 1000 * renewalPause);
    return () => clearTimeout(timer);
  }, [renewed]);
  return (
    <>
      {expired && !renewed && data?.expires && <p>{t("account.ended", { date: dateOf(data.expires) })}</p>}
      <Offer url={url} verb={!account ? "shop.signUp" : expired ? "shop.renew" : "shop.buy"} />
    </>
  );
}
