import { Icon } from "../../../design/icons.tsx";
import { keepsHistory } from "../../memory/memory.ts";
import { account } from "../../service/link.ts";
import { t } from "../../texts/texts.ts";
import { LogOut } from "../../watch/login.tsx";
import { Contact, Heading } from "../ui/states.tsx";
import { viewURL } from "../urls.ts";
import { Avatar } from "./choose.tsx";
import { currentProfile, household } from "./profiles.ts";

/** Leads to all that is the viewer's own. */
export function Account() {
  const profile = currentProfile();
  const name = profile?.name || account?.name;
  const isAdult = account && !household.value?.child;
  const items = [
    { view: "profiles", text: t("profiles.switch"), icon: <Icon name="viewers" />, shown: household.value },
    { view: "favourites", text: t("view.favourites"), icon: <Icon name="heart" />, shown: true },
    { view: "history", text: t("view.history"), icon: <Icon name="clock" />, shown: keepsHistory.value },
    { view: "link", text: t("code.heading"), icon: <Icon name="channel" />, shown: isAdult },
    { view: "pin", text: t("pin.change"), icon: <Icon name="lock" />, shown: isAdult && household.value?.has_pin },
  ];
  return (
    <div class="sheet stack account">
      <div class="owner">
        <Avatar name={name} colour={profile?.colour} />
        <Heading text={name || t("view.account")} />
      </div>
      {!account && <p class="dim">{t("account.local")}</p>}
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
  );
}
