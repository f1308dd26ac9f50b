// Chooses the view for the URL and the viewer.

import "../ui/ui.css";
import "./shell.css";
import type { ComponentChildren, ComponentType } from "preact";
import { param } from "../../page/router.ts";
import { endpoint, type Schema, useAPI } from "../../service/api.ts";
import { account } from "../../service/link.ts";
import { isRefusal } from "../../service/problem.ts";
import { service } from "../../service/service.ts";
import { needsLogin, offersLogin } from "../../watch/login.tsx";
import { Watch } from "../../watch/watch.tsx";
import { Account } from "../account/account.tsx";
import { ChooseProfile } from "../account/choose.tsx";
import { ConfirmCode } from "../account/code.tsx";
import { EditProfile } from "../account/edit.tsx";
import { EndNotice } from "../account/expiry.tsx";
import { Login } from "../account/login.tsx";
import { ChangePassword, LogOutOthers } from "../account/password.tsx";
import { ChangePIN } from "../account/pin.tsx";
import { mayChoose, mustChoose, useProfiles } from "../account/profiles.ts";
import { isInactive } from "../account/subscription.ts";
import { Home } from "../home/home.tsx";
import { Channels } from "../live/channels.tsx";
import { Guide } from "../live/guide.tsx";
import { ProgrammeDetails } from "../live/programme.tsx";
import { Favourites, History } from "../remembered/remembered.tsx";
import { Search } from "../search/search.tsx";
import { Pending } from "../ui/states.tsx";
import { currentView } from "../urls.ts";
import { VideoDetails } from "../videos/details.tsx";
import { Library } from "../videos/library.tsx";
import { useCookie } from "./cookie.ts";
import { Dial } from "./dial.tsx";
import { ConfirmExit, useExit } from "./exit.tsx";
import { useRestoredFocus } from "./focus.ts";
import { Header } from "./header.tsx";
import { Prefetch } from "./prefetch.ts";
import { useRemoteControl } from "./remote.ts";

const views = new Map<string, ComponentType>([
  ["live", Channels],
  ["guide", Guide],
  ["programme", () => <ProgrammeDetails key={param("at")} />],
  ["movies", () => <Library list="movies" />],
  ["series", () => <Library list="series" />],
  ["details", () => <VideoDetails key={`${param("series")}/${param("video")}`} />],
  ["search", Search],
  ["favourites", Favourites],
  ["history", History],
  ["account", Account],
]);

/** These need a login. Another site could make a viewer click in them unawares, so an iframe has none. */
const subscribersViews = new Map<string, ComponentType>([
  ["profiles", ChooseProfile],
  ["profile", EditProfile],
  ["pin", ChangePIN],
  ["password", ChangePassword],
  ["devices", LogOutOthers],
  ["link", ConfirmCode],
]);

/** These work without a running subscription. The edge logs no television in then. */
const accountViews = ["account", "profiles", "profile", "pin", "password", "devices"];

export function App() {
  const { data: home, problem } = useAPI(endpoint("home"), 60);
  useProfiles(["account", "profiles", "profile", "pin"].includes(currentView()));
  useExit();
  const restoring = useCookie();

  const view = currentView();
  const wantsLogin = view === "login" || (subscribersViews.has(view) && !account);
  const plain = (content: ComponentChildren) => <Shell>{content}</Shell>;
  if (view === "exit") return plain(<ConfirmExit />);
  if (!service.value) return plain(<Pending />);
  if (needsLogin.value || (wantsLogin && offersLogin())) return plain(restoring ? <Pending /> : <Login />);
  const seesAccount = isInactive(problem) && accountViews.includes(view);
  if (problem && isRefusal(problem) && !seesAccount) return plain(<Pending problem={problem} />);
  if (view === "home" && mustChoose()) return plain(<ChooseProfile />);
  const channel = view === "home" && home && onlyChannel(home);
  if (channel) return <Watch kind="live" name={channel.name} alone />;

  const View = views.get(view) ?? (account && window === top ? subscribersViews.get(view) : undefined) ?? Home;
  return (
    <Shell counts={home?.counts}>
      {View === Home && <EndNotice />}
      <View />
    </Shell>
  );
}

/** Returns the channel that is all there is, unless a login or another profile may offer more. */
function onlyChannel({ counts, only_free, on_now }: Schema<"Home">) {
  const mayHaveMore = (only_free && offersLogin()) || mayChoose();
  return counts.channels === 1 && counts.movies + counts.series === 0 && !mayHaveMore ? on_now[0] : undefined;
}

function Shell({ counts, children }: { counts?: Schema<"Counts">; children: ComponentChildren }) {
  useRemoteControl();
  useRestoredFocus();
  return (
    <div class="app">
      <Header counts={counts} />
      <main>
        {children}
        {!!counts?.channels && <Dial />}
      </main>
      {counts && <Prefetch />}
    </div>
  );
}
