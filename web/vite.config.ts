import react from "@vitejs/plugin-react";
import { defineConfig, type Plugin } from "vite";

const server = process.env.MEMQL_URL ?? "http://127.0.0.1:8484";

/** Leaves out the translations of react-aria's labels, since the console's texts are English. */
const englishLabels: Plugin = {
  name: "english-labels",
  enforce: "pre",
  resolveId(source, importer, options) {
    const english = source.replace(/\/[a-z]{2}-[A-Z]{2}\.mjs$/, "/en-US.mjs");
    if (english === source || !importer?.includes("react-aria")) return null;
    return this.resolve(english, importer, { ...options, skipSelf: true });
  },
};

/** Gives each generated operation a module of its own, so that it is loaded with the page that uses it. As one module,
 * the operations of all pages would be in the first script. */
function separateOperations(): Plugin {
  const modules = new Map<string, string>();
  return {
    name: "separate-operations",
    apply: "build",
    enforce: "pre",
    resolveId: (id) => (modules.has(id) ? { id, moduleSideEffects: false } : null),
    load: (id) => modules.get(id),
    transform(code, id) {
      if (!id.endsWith("/src/api/operations.ts")) return null;
      return code.replace(/^export const (\w+): .*? = (.*)$/gm, (_line, name: string, value: string) => {
        modules.set(`operation:${name}`, `export const ${name} = ${value}`);
        return `export { ${name} } from "operation:${name}";`;
      });
    },
  };
}

export default defineConfig({
  // Relative addresses, so that the server can serve the page below any path. It replaces the nonce in each response.
  base: "./",
  html: { cspNonce: "__CSP_NONCE__" },
  plugins: [englishLabels, separateOperations(), react()],
  build: { target: "es2023", assetsInlineLimit: 0, chunkSizeWarningLimit: 700 },
  server: {
    proxy: {
      "/graphql": { target: server, ws: true },
      "/session": server,
      "/auth": server,
      "/imports": server,
    },
  },
});
