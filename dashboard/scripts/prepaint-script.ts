/** Vite plugin for a script that runs before first paint. Modules run too late, and the CSP forbids inline scripts. */

import { createHash } from "node:crypto";
import { build, type HtmlTagDescriptor, type Plugin } from "vite";

/** Bundles `file` into one script with a content-hashed name, and adds it to the document head. */
export function prepaintScript(file: string): Plugin {
  let src = `/${file}`;
  return {
    name: "first",
    async buildStart() {
      if (this.environment.mode !== "build") return;
      const built = await build({
        configFile: false,
        logLevel: "warn",
        build: {
          write: false,
          target: this.environment.config.build.target,
          rolldownOptions: { input: file, output: { format: "iife" } },
        },
      });
      const [output] = "output" in built ? built.output : [];
      if (output?.type !== "chunk") return this.error(`building ${file} produced no script`);
      const hash = createHash("sha256").update(output.code).digest("base64url").slice(0, 8);
      src = `/assets/first-${hash}.js`;
      this.emitFile({ type: "asset", fileName: src.slice(1), source: output.code });
    },
    transformIndexHtml(): HtmlTagDescriptor[] {
      const isBuilt = src.startsWith("/assets/");
      const attrs = isBuilt ? { src } : { src, type: "module" };
      return [{ tag: "script", attrs, injectTo: "head-prepend" }];
    },
  };
}
