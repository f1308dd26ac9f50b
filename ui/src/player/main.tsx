// The script of every page. It has what a title needs for its first frame, and loads the other views when they show.

import "./page/theme.css";
import { signal } from "@preact/signals";
import { type ComponentType, render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { startSync } from "./memory/sync.ts";
import { loadApp } from "./page/loading.ts";
import { renewPolicy, revalidatePage } from "./page/revalidate.ts";
import { routeTitle, startRouter } from "./page/router.ts";
import { trackKeyUse } from "./remote/keys.ts";
import { followChildsProfile, reloadIfAccountChanged, subPath } from "./service/link.ts";
import { retryIn } from "./service/retry.ts";
import { loadService } from "./service/service.ts";
import { language, loadTexts } from "./texts/texts.ts";
import { needsLogin } from "./watch/login.tsx";
import { Message } from "./watch/message.tsx";
import { Embed, Watch } from "./watch/watch.tsx";

const app = signal<ComponentType | undefined>(undefined);

/** Loads the views for browsing until that succeeds, and shows them. */
function Browse() {
  const [failed, setFailed] = useState(false);
  useEffect(() => {
    const load = async () => {
      try {
        const [{ App }] = await Promise.all([loadApp(), loadTexts()]);
        app.value = App;
      } catch {
        setFailed(true);
        retryIn(3, load);
      }
    };
    if (!app.value) load();
  }, []);
  if (app.value) return <app.value />;
  return <main class="embed">{failed && <Message problem="unreachable" retry={() => location.reload()} />}</main>;
}

const isEmbedded = () => location.pathname.startsWith(`${subPath}/embed/`);

function Page() {
  const title = routeTitle();
  if (!title || needsLogin.value) return <Browse />;
  return isEmbedded() ? <Embed {...title} /> : <Watch {...title} />;
}

// Any other page that imports this script gets only the element weir-video.
if (/^\/(play|embed)\b/.test(location.pathname.slice(subPath.length))) {
  revalidatePage();
  trackKeyUse();
  startRouter();
  if (!isEmbedded()) startSync(routeTitle()?.kind === "live"); // An iframe neither resumes nor keeps a history.
  addEventListener("pageshow", (event) => event.persisted && reloadIfAccountChanged());
  addEventListener("storage", followChildsProfile);
  addEventListener("securitypolicyviolation", renewPolicy);
  render(<Page />, document.body);
  loadService();
  if (routeTitle() && language !== "en") loadTexts().catch((error) => console.warn("The texts stay English.", error));
}
