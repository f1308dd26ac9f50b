import "./style.css";
import { render } from "preact";
import { followLink } from "./login";
import { App } from "./shell";

addEventListener("hashchange", followLink);
void followLink().then(() => render(<App />, document.body.appendChild(document.createElement("div"))));
