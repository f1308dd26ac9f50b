import { Icon } from "../../../design/icons.tsx";
import { keepsHistory } from "../../memory/memory.ts";
import { account } from "../../service/link.ts";
import { service } from "../../service/service.ts";
import { t } from "../../texts/texts.ts";
import { LogOut } from "../../watch/login.tsx";
import { Heading } from "../ui/states.tsx";
import { viewURL } from "../urls.ts";
import { Avatar } from "./choose.tsx";
import { Expiry } from "./expiry.tsx";
import { currentProfile, household } from "./profiles.ts";
import { Contact } from "./shop.tsx";
import { isChild, useSubscription } from "./subscription.ts";

/** Leads to all that is the viewer's own. */
export function Account() {
  const profile = currentProfile();
  const name = profile?.name || account?.name;
  const isAdult = account && !isChild();
  const isActive = (useSubscription(10).data?.state ?? "active") === "active";
  const helpsThemselves = isAdult && service.value?.self_service;
  const items = [
    { view: "profiles", text: t("profiles.switch"), icon: <Icon name="viewers" />, shown: household.value },
    { view: "favourites", text: t("view.favourites"), icon: <Icon name="heart" />, shown: true },
    { view: "history", text: t("view.history"), icon: <Icon name="clock" />, shown: keepsHistory.value },
    { view: "link", text: t("code.heading"), icon: <Icon name="channel" />, shown: isAdult && isActive },
    { view: "pin", text: t("pin.change"), icon: <Icon name="lock" />, shown: isAdult && household.value?.has_pin },
    { view: "password", text: t("password.change"), icon: <Icon name="key" />, shown: helpsThemselves },
    { view: "devices", text: t("devices.logOut"), icon: <Icon name="leave" />, shown: helpsThemselves },
  ];
  return (
    <div class="sheet account">
      <div class="stack">
        <div class="owner">
          <Avatar name={name} colour={profile?.colour} />
          <Heading text={name || t("view.account")} />
        </div>
        {!account && <p class="dim">{t("account.local")}</p>}
        <Expiry />
      </div>
      <div class="stack">
        {items
          .filter(({ shown }) => shown)
          .map(({ view, text, icon }) => (
            <a key={view} id={`open-${view}`} class="button" href={viewURL(view)}>
              {icon}
              {text}
            </a>
          ))}
        {isAdult && <LogOut />}
        <Contact />
      </div>
    </div>
  );
}
