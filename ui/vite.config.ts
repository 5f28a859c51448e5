import { defineConfig } from "vite";

// The query service that `npm run dev` uses.
const service = "http://127.0.0.1:8080";

// Without these, a page needs up to 50 small scripts, which take turns on six connections.
const SCRIPT_GROUPS = [
  { name: "frame", tags: ["$initial" as const] },
  { name: "shared", minShareCount: 4 },
];

export default defineConfig({
  base: "./", // the files find each other below any path prefix
  oxc: { jsx: { runtime: "automatic", importSource: "preact" } },
  build: {
    outDir: "../query/spanhouse_query/static",
    emptyOutDir: true,
    target: "es2023",
    manifest: "manifest.json", // tells the query service which files a page needs
    assetsInlineLimit: 0,
    cssCodeSplit: false, // a single small file loads faster than several requests
    rolldownOptions: { output: { codeSplitting: { groups: SCRIPT_GROUPS } } },
  },
  server: { fs: { allow: [".", "../deploy/opentelemetry-collector"] }, proxy: { "/api": service, "/prometheus": service, "/loki": service, "/openapi.json": service } },
});
