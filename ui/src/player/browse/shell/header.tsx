import { Icon } from "../../../design/icons.tsx";
import type { Schema } from "../../service/api.ts";
import { account, subPath } from "../../service/link.ts";
import { service } from "../../service/service.ts";
import { t } from "../../texts/texts.ts";
import { offersLogin } from "../../watch/login.tsx";
import { Avatar } from "../account/choose.tsx";
import { currentProfile } from "../account/profiles.ts";
import { Image } from "../ui/images.tsx";
import { currentView, viewURL } from "../urls.ts";

/** Shows the operator's identity, and with counts the sections that have titles. */
export function Header({ counts }: { counts?: Schema<"Counts"> }) {
  const { name, logo } = service.value ?? {};
  return (
    <header class="masthead" data-row>
      {(name || logo) && (
        <p class="brand">
          {logo && <Image key={logo} src={subPath + logo} />}
          <bdi>{name}</bdi>
        </p>
      )}
      {counts && <Sections {...counts} />}
    </header>
  );
}

function Sections({ channels, movies, series }: Schema<"Counts">) {
  const current = currentView();
  const filled = { home: 1, live: channels, guide: channels, movies, series, search: 1 };
  const sections = (Object.keys(filled) as (keyof typeof filled)[]).filter((view) => filled[view]);
  const link = (view: string) =>
    ({ id: `to-${view}`, href: viewURL(view), "aria-current": view === current ? "page" : undefined }) as const;
  const profile = currentProfile();
  const name = profile?.name || account?.name;
  return (
    <nav aria-label={t("view.menu")} data-focus={`to-${current}`}>
      <div class="sections">
        {sections.map((view) => (
          <a key={view} {...link(view)}>
            <Icon name={view === "live" ? "channel" : view} />
            <span>{t(`view.${view}`)}</span>
          </a>
        ))}
      </div>
      {!account && offersLogin() && <a {...link("login")}>{t("login.submit")}</a>}
      <a {...link("account")}>
        <Avatar name={name} colour={profile?.colour} />
        <span class="offscreen">
          {t("view.account")} {name}
        </span>
      </a>
    </nav>
  );
}
