import { registerKeys } from "../remote/tizen.ts";

export { Help } from "../browse/account/shop.tsx";
export { App } from "../browse/shell/app.tsx";

registerKeys();
