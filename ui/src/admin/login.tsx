// Logging in, by a password, a link's code or an admin token. The page stores only the login that it receives.
import { signal } from "@preact/signals";
import { Wordmark } from "../design/icons";
import { ApiError, api, asError, body, Card, Dialog, Field, Form, fieldError, Note, type Submit, toast } from "./ui";
import { authorization, token, waiting } from "./ui/api";
import { described } from "./ui/node";

/** notice says why the link that opened the page did not log in, or where the last logout may not hold. */
const notice = signal<string>(history.state?.doubt ?? "");
history.replaceState(null, "");

export async function logIn(secret: { name: string; password: string } | { code: string } | { token: string }) {
  const request =
    "token" in secret ? { body: {}, headers: { Authorization: `Bearer ${secret.token}` } } : { body: secret };
  token.value = (await body(api.POST("/api/v1/login", request))).token;
  notice.value = "";
}

/** followLink logs in by the code in the page's URL, and removes it from there. */
export async function followLink() {
  const code = location.hash.match(/^#login=(.*)/)?.[1];
  if (code === undefined) return;
  history.replaceState(null, "", "#/");
  try {
    await logIn({ code });
  } catch (e) {
    if (token.value) return; // an operator who opens the link again is still logged in
    notice.value = `The link did not log you in: ${asError(e).message}`;
    toast(notice.value, "warn");
  }
}

/** logOut ends the login at all nodes, and drops all that the page has read. */
export async function logOut() {
  // The typed client would ask for a new login if this one has ended already.
  const request = { method: "POST", headers: authorization(), signal: AbortSignal.timeout(5000) };
  const response = await fetch(new URL("api/v1/logout", document.baseURI), request).catch(() => null);
  token.value = "";
  if (!response) {
    toast("This browser has forgotten its login, but the node has not confirmed that it has ended.", "warn");
    return;
  }
  const said = await response.json().catch(() => ({ error: "the node has not confirmed that it has ended" }));
  const doubt = response.status === 401 ? undefined : (said.warning ?? said.error);
  history.replaceState({ doubt: doubt && `This browser has forgotten its login. Note that ${doubt}.` }, "");
  location.reload();
}

function release(loggedIn: boolean) {
  const all = waiting.peek();
  if (all.length) waiting.value = [];
  for (const resolve of all) resolve(loggedIn);
}

token.subscribe((now) => now && release(true));

async function byToken(token: string) {
  const wrong = fieldError("token", "This is not an admin token of this node.");
  if (!/^[ -~]+$/.test(token)) throw wrong;
  await logIn({ token }).catch((e) => {
    throw e instanceof ApiError && e.status === 401 ? wrong : e;
  });
}

async function byPassword(name: string, password: string) {
  if (!name) throw fieldError("name", "Enter your name and password, or an admin token.");
  await logIn({ name, password }).catch((e) => {
    const wrong = e instanceof ApiError && e.reason === "wrong_password";
    throw wrong ? fieldError("password", "The name or the password is wrong.") : e;
  });
}

function LoginForm({ onCancel }: { onCancel?: () => void }) {
  // A password manager may put the password into both fields.
  const submit: Submit = (value) =>
    value("token") && value("token") !== value("password")
      ? byToken(value("token"))
      : byPassword(value("name"), value("password"));
  return (
    <Form verb="Log in" submit={submit} isEdited={() => false} onCancel={onCancel}>
      {!isSecureContext && <Note tone="warn">This page has no HTTPS, so the network can read what you type.</Note>}
      <Field label="Name" name="name" autocomplete="username" autofocus />
      <Field label="Password" name="password" type="password" autocomplete="current-password" />
      <p class="alternative of-login dim">
        Without a password, run <code>weir login</code> on the node and open the link that it prints, or paste a token.
      </p>
      <Field label="Admin token" name="token" type="password" />
    </Form>
  );
}

/** Login is the whole page while the node has shown nothing, and later a dialog, below which the view keeps its input. */
export function Login({ locked }: { locked: boolean }) {
  if (!locked && !waiting.value.length) return null;
  if (!described.value) {
    return (
      <main class="gate stack">
        <Wordmark />
        <h1 class="offscreen">weir</h1>
        <Card title="Log in">
          {notice.value && <Note tone="warn">{notice.value}</Note>}
          <LoginForm />
        </Card>
      </main>
    );
  }
  const cancel = locked ? undefined : () => release(false);
  return (
    <Dialog title="Log in" onClose={cancel}>
      {described.value.caller.name && <Note>Your login has ended. What you have typed is kept.</Note>}
      <LoginForm onCancel={cancel} />
    </Dialog>
  );
}
