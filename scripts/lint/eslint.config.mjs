// The recommended rules. Paths are relative to the root of the repository.
import js from "@eslint/js";
import globals from "globals";
import typescript from "typescript-eslint";

export default [
  // run.sh chooses the files. The pattern "!(*.*)" lets it pass a script without an extension.
  { files: ["**/*.{js,cjs,mjs,jsx}", "**/!(*.*)"] },
  js.configs.recommended,
  ...typescript.configs.recommended.map((config) => ({ ...config, files: ["**/*.{ts,cts,mts,tsx}"] })),
  { files: ["web/**"], languageOptions: { globals: globals.browser } },
  { ignores: ["web/**"], languageOptions: { globals: globals.node } },
];
