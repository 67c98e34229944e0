// Compiles the package twice: to dist as ES modules, and to dist/cjs as CommonJS.
import { execFileSync, execSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

process.chdir(fileURLToPath(new URL(".", import.meta.url)));
const tsc = "node_modules/typescript/bin/tsc";
// "npm pack" prints the name of its file to stdout, and scripts read it there.
const quiet = { stdio: ["ignore", 2, 2] };

// "npm install FOLDER" and "npm pack" run this script without installing the compiler. The flags
// undo those of the outer npm, which this one inherits.
if (!existsSync(tsc) || !existsSync("node_modules/@types/node")) {
  const flags = "--prefix . --global=false --location=project --dry-run=false --package-lock --include=dev";
  // The compiler's binary for this platform is an optional dependency.
  execSync(`npm ci ${flags} --include=optional --ignore-scripts --no-audit --no-fund`, quiet);
}

rmSync("dist", { recursive: true, force: true });
execFileSync(process.execPath, [tsc], quiet);
const commonJS = "--module commonjs --moduleResolution bundler --outDir dist/cjs --noCheck";
execFileSync(process.execPath, [tsc, ...commonJS.split(" ")], quiet);
writeFileSync("dist/cjs/package.json", '{ "type": "commonjs" }\n');

// The declarations must compile with tsc's defaults, whose libraries lack Symbol.asyncDispose.
// Without "#private", the classes of both forms are assignable to each other.
for (const file of readdirSync("dist", { recursive: true }).filter((name) => name.endsWith(".d.ts"))) {
  const libraries = '/// <reference lib="es2020" />\n/// <reference lib="esnext.disposable" />\n';
  const text = readFileSync(join("dist", file), "utf8").replace(/^ *#private;\r?\n/gm, "");
  writeFileSync(join("dist", file), file.endsWith("index.d.ts") ? libraries + text : text);
}
