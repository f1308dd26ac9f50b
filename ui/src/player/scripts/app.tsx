export { App } from "../browse/shell/app.tsx";
