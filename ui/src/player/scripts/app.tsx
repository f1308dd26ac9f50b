import { Help } from "../browse/account/shop.tsx";
import { App } from "../browse/shell/app.tsx";
import type { AppScript } from "../page/loading.ts";
import { guardScreen } from "../remote/saver.ts";
import { registerKeys } from "../remote/tizen.ts";

export { App, Help };

({ App, Help }) satisfies AppScript;

registerKeys();
guardScreen();
