import tailwindcss from "@tailwindcss/vite";
import { tanstackRouter } from "@tanstack/router-plugin/vite";
import react from "@vitejs/plugin-react";
import { defineConfig } from "vitest/config";
import { precompressPlugin, sizeBudgetPlugin } from "./scripts/build-plugins.ts";
import { prepaintScript } from "./scripts/prepaint-script.ts";

/** The control plane that `npm run dev` proxies to. Defaults to the one that `make run` starts. */
const controlPlaneUrl = process.env.WCDN_CONTROL ?? "http://127.0.0.1:4500";

export default defineConfig(({ mode }) => ({
  plugins: [
    // Tests load all pages up front, so that none waits for file reads on a busy host.
    tanstackRouter({
      autoCodeSplitting: mode !== "test",
      // Most users start on the overview, so it is bundled with the layout.
      codeSplittingOptions: { splitBehavior: ({ routeId }) => (routeId === "/" ? [] : undefined) },
    }),
    react(),
    mode !== "test" && tailwindcss(),
    prepaintScript("src/first.ts"),
    sizeBudgetPlugin(),
    precompressPlugin(),
  ],
  resolve: {
    alias: {
      "@wcdn/client": new URL("./client/src/index.ts", import.meta.url).pathname,
      "@": new URL("./src", import.meta.url).pathname,
    },
  },
  // Target browsers that support light-dark(), which every colour uses.
  build: {
    target: ["chrome123", "firefox120", "safari17.5"],
    assetsInlineLimit: 0,
    chunkSizeWarningLimit: 600,
    license: { fileName: "licenses.md" },
    // All target browsers support modulepreload.
    modulePreload: { polyfill: false },
  },
  server: {
    proxy: { "/api": controlPlaneUrl, "/docs": controlPlaneUrl },
    // A test compares the dashboard's permissions with the control plane's table.
    fs: { allow: [".", "../control-plane/core/src/auth/operation"] },
  },
  test: {
    environment: "jsdom",
    setupFiles: "./src/demo/setup.ts",
    css: false,
    // Test files share one DOM and module cache, whose setup takes longer than most tests. `visit` resets the state.
    isolate: false,
    testTimeout: 30_000,
  },
}));
