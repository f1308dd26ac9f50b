import "./account.css";
import { Icon } from "../../../design/icons.tsx";
import { t } from "../../texts/texts.ts";
import { Refusal } from "../ui/form.tsx";
import { Heading } from "../ui/states.tsx";
import { viewURL } from "../urls.ts";
import { LeaveChildsProfile } from "./pin.tsx";
import { enter, household, isChilds } from "./profiles.ts";

/** Returns the style for one of a profile's 16 colours. Neighbouring numbers are far apart on the colour wheel. */
export const colourStyle = (colour = 0) => ({ "--hue": `${(205 + colour * 137.5) % 360}` });

export function Avatar({ name = "", colour }: { name?: string; colour?: number }) {
  return (
    <span class="avatar" style={colourStyle(colour)} aria-hidden="true" data-text={[...name][0]?.toUpperCase()}>
      {!name && <Icon name="person" />}
    </span>
  );
}

export function ChooseProfile() {
  const { profiles = [], child, max = 0 } = household.value ?? {};
  if (child) return <LeaveChildsProfile />;
  return (
    <div class="chooser">
      <Heading text={t("profiles.who")} />
      {!household.value && <Refusal problem="unreachable" />}
      <ul data-row>
        {profiles.map((profile) => (
          <li key={profile.id}>
            <button type="button" class="portrait" id={`profile/${profile.id}`} onClick={() => enter(profile)}>
              <Avatar {...profile} />
              <bdi class="clipped">{profile.name}</bdi>
              <small>{isChilds(profile) && t("profiles.upTo", { age: profile.age_limit ?? 0 })}</small>
            </button>
            <a class="chip" id={`edit/${profile.id}`} href={viewURL("profile", { id: profile.id })}>
              {t("profiles.edit")} <span class="offscreen">{profile.name}</span>
            </a>
          </li>
        ))}
        {profiles.length < max && (
          <li>
            <a class="portrait" id="add-profile" href={viewURL("profile")}>
              <span class="avatar unfilled">
                <Icon name="add" />
              </span>
              {t("profiles.add")}
            </a>
          </li>
        )}
      </ul>
    </div>
  );
}
