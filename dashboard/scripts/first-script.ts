/** A script that runs before anything is painted. Modules come after that, and the policy forbids scripts in the page. */

import { createHash } from "node:crypto";
import { build, type HtmlTagDescriptor, type Plugin } from "vite";

/** Puts `file` into the head, packed into one script, under a name that changes with what is in it. */
export function first(file: string): Plugin {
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
