// The packages are installed below bin/.lint, where an import from this folder does not look.
import { createRequire } from "node:module";

const require = createRequire(new URL("../../bin/.lint/", import.meta.url));

export default [
  require("@eslint/js").configs.recommended,
  { languageOptions: { globals: require("globals").browser } },
];
