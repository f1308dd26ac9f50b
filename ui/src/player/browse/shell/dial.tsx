import { useEffect, useState } from "preact/hooks";
import { navigate } from "../../page/router.ts";
import { isDigit } from "../../remote/keys.ts";
import { endpoint, useAPI } from "../../service/api.ts";
import { t } from "../../texts/texts.ts";
import { playURL } from "../urls.ts";
import { useKeys } from "./remote.ts";

/** The seconds after a digit in which another may follow. */
const patience = 1.5;

/** Plays the channel whose number the viewer types. */
export function Dial() {
  const [digits, setDigits] = useState("");
  const [confirmed, setConfirmed] = useState(false);
  const number = Number(digits);
  const { data, problem } = useAPI(number ? endpoint("channels", { number, limit: 1 }) : undefined);
  const channel = data?.titles[0];
  const known = !number || !!data || !!problem;
  useKeys(
    (key, target) => {
      if (isDigit(key) && !target.closest("form, input")) setDigits((digits + key).slice(-6));
      else if (digits && key === "back") setDigits("");
      else if (!digits || key !== "ok") return false;
      setConfirmed(key === "ok");
      return true;
    },
    { first: true },
  );
  useEffect(() => {
    if (!digits || !known) return;
    const finish = () => (channel ? navigate(playURL(channel)) : setDigits(""));
    const timer = setTimeout(finish, confirmed && channel ? 0 : 1000 * patience);
    return () => clearTimeout(timer);
  }, [digits, known, channel, confirmed]);
  if (!digits) return null;
  return (
    <p class="channel-number" role="status">
      <b>{digits}</b> <bdi>{data && (channel?.title ?? t("live.noSuchNumber"))}</bdi>
    </p>
  );
}
