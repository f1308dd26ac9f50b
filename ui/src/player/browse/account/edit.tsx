// Adds, changes and deletes a profile.

import { useState } from "preact/hooks";
import { Icon } from "../../../design/icons.tsx";
import { forgetProfile } from "../../memory/memory.ts";
import { back, param } from "../../page/router.ts";
import { t } from "../../texts/texts.ts";
import { Confirmed, Form, Switch } from "../ui/form.tsx";
import { Heading, PendingTitle } from "../ui/states.tsx";
import { colourStyle } from "./choose.tsx";
import { LeaveChildsProfile, NewPIN, savePIN } from "./pin.tsx";
import { household, mainID, type Profile, setHousehold } from "./profiles.ts";
import { post } from "./send.ts";

const colours = [0, 1, 2, 3, 4, 5, 6, 7];
/** The ages at which the common rating systems have their steps. */
const ages = [0, 6, 7, 10, 12, 13, 14, 16];

export function EditProfile() {
  const id = param("id");
  const profile = household.value?.profiles.find((profile) => profile.id === id);
  if (household.value?.child) return <LeaveChildsProfile />;
  if (id && !profile) return <PendingTitle problem={household.value && "unknown"} />;
  const remove = async (id: string) => {
    setHousehold(await post("profiles/{id}/remove", undefined, { id }));
    forgetProfile(id);
    back();
  };
  return (
    <div class="sheet stack">
      <Heading text={t(profile ? "profiles.change" : "profiles.add")} />
      <ProfileForm key={id} profile={profile} />
      {id && id !== mainID && (
        <Confirmed verb={t("profiles.delete")} question={t("profiles.question")} submit={() => remove(id)} />
      )}
    </div>
  );
}

function ProfileForm(props: { profile?: Profile }) {
  const [profile] = useState(props.profile); // as it was when the form opened
  const [key] = useState(() => crypto.getRandomValues(new Uint32Array(4)).join("-"));
  const [colour, setColour] = useState(profile?.colour ?? household.value?.profiles.length ?? 0);
  const [age, setAge] = useState(profile?.age_limit);
  const [unrated, setUnrated] = useState(!!profile?.unrated);
  const forChild = age !== undefined;
  const needsPIN = forChild && !household.value?.has_pin;
  const save = async (field: (name: string) => string) => {
    if (needsPIN) await savePIN(field);
    const body = { name: field("name").trim(), colour, age_limit: age, unrated: forChild && unrated };
    if (profile) {
      const { id, link, ...was } = profile;
      setHousehold(await post("profiles/{id}", { ...body, was }, { id }));
    } else {
      setHousehold(await post("profiles", { ...body, key }));
    }
    back();
  };
  return (
    <Form verb={t("form.save")} submit={save}>
      <label>
        {t("login.name")}
        <input name="name" defaultValue={profile?.name} maxLength={40} autocomplete="off" required />
      </label>
      <fieldset>
        <legend>{t("profiles.colour")}</legend>
        <div class="options" data-row>
          {colours.map((n) => (
            <button
              key={n}
              type="button"
              class="swatch"
              style={colourStyle(n)}
              aria-label={`${t("profiles.colour")} ${n + 1}`}
              aria-pressed={n === colour}
              onClick={() => setColour(n)}
            >
              {n === colour && <Icon name="check" />}
            </button>
          ))}
        </div>
      </fieldset>
      {profile?.id !== mainID && (
        <Switch label={t("profiles.child")} on={forChild} set={(on) => setAge(on ? 6 : undefined)} />
      )}
      {forChild && (
        <fieldset>
          <legend>{t("profiles.age")}</legend>
          <div class="options" data-row>
            {[...new Set([...ages, profile?.age_limit ?? 0])]
              .sort((a, b) => a - b)
              .map((n) => (
                <button
                  key={n}
                  type="button"
                  class={n === age ? "primary" : ""}
                  aria-pressed={n === age}
                  onClick={() => setAge(n)}
                >
                  {n}
                </button>
              ))}
          </div>
        </fieldset>
      )}
      {forChild && <Switch label={t("profiles.unrated")} on={unrated} set={setUnrated} />}
      {needsPIN && <NewPIN />}
    </Form>
  );
}
