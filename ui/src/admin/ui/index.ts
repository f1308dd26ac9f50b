// All that views are made of. ../../../README.md describes it.
export { Icon, type IconName } from "../../design/icons";
export {
  ApiError,
  api,
  asError,
  askForLogin,
  authorization,
  body,
  changes,
  errorOf,
  fieldError,
  ifServed,
  now,
  proxyLimit,
  type Schema,
} from "./api";
export { base64 } from "./base64";
export * from "./dialog";
export { download } from "./download";
export * from "./edit";
export * from "./encoding";
export * from "./form";
export * as format from "./format";
export { ImageField, Picture } from "./image";
export * from "./layout";
export * from "./lists";
export * from "./media";
export { has, node, readOnly } from "./node";
export * from "./poll";
export * from "./route";
export * from "./table";
export { inLocalTime } from "./terms";
export { toast } from "./toast";
