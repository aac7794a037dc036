// Copy the transport of the generated clients, which this one uses too, and remove the last build.

import { cpSync, rmSync, writeFileSync } from "node:fs";

import manifest from "./package.json" with { type: "json" };

for (const folder of ["dist", "src/core"]) rmSync(folder, { recursive: true, force: true });
for (const name of ["errors", "protocol", "runtime", "transport", "values"]) {
  cpSync(`../../server/codegen/templates/typescript/${name}.ts`, `src/core/${name}.ts`);
}
writeFileSync("src/core/client_version.ts", `export const CLIENT_VERSION = "${manifest.version}";\n`);
