// A module imports its style sheet, and esbuild bundles it.
declare module "*.css" {}
