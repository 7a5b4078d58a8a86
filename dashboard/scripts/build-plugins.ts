/** Vite plugins that precompress the build output and enforce a size budget for the initial page load. */

import { constants, gzipSync } from "node:zlib";
import type { Plugin } from "vite";

/** Maximum gzipped size, in bytes, of everything that the overview needs to render. */
const MAX_INITIAL_LOAD_BYTES = 160_000;

/** Keeps the output folder in the repository, so that cargo can watch it, but ignores its contents. */
const OUTPUT_GITIGNORE =
  "# Filled by `npm run build`, and taken into the control plane.\n*\n!.gitignore\n";

const gzip = (content: string | Uint8Array) =>
  gzipSync(content, { level: constants.Z_BEST_COMPRESSION });

/** Emits a `.gz` copy of each file that compresses well. */
export function precompressPlugin(): Plugin {
  return {
    name: "packed",
    apply: "build",
    enforce: "post",
    generateBundle: {
      order: "post",
      handler(_, bundle) {
        for (const file of Object.values(bundle)) {
          const content = file.type === "chunk" ? file.code : file.source;
          const source = gzip(content);
          if (source.length < content.length * 0.9) {
            this.emitFile({ type: "asset", fileName: `${file.fileName}.gz`, source });
          }
        }
        this.emitFile({ type: "asset", fileName: ".gitignore", source: OUTPUT_GITIGNORE });
      },
    },
  };
}

/** Fails the build if the initial page load is too large for a slow connection. */
export function sizeBudgetPlugin(): Plugin {
  return {
    name: "limited",
    apply: "build",
    generateBundle: {
      order: "post",
      handler(_, bundle) {
        const needed = new Set<string>();
        const need = (name: string) => {
          const file = bundle[name];
          if (!file || needed.has(name)) return;
          needed.add(name);
          if (file.type !== "chunk") return;
          file.imports.forEach(need);
          file.viteMetadata?.importedCss.forEach(need);
        };
        for (const file of Object.values(bundle)) {
          if (file.type === "chunk" && file.isEntry) need(file.fileName);
        }
        const sizes = [...needed].map((name) => {
          const file = bundle[name];
          return gzip(file?.type === "chunk" ? file.code : (file?.source ?? "")).length;
        });
        const size = sizes.reduce((sum, it) => sum + it, 0);
        if (size > MAX_INITIAL_LOAD_BYTES) {
          this.error(
            `the initial page load is ${size} bytes compressed, which exceeds the limit of ${MAX_INITIAL_LOAD_BYTES}`,
          );
        }
        this.info(
          `the initial page load is ${size} bytes compressed (limit: ${MAX_INITIAL_LOAD_BYTES})`,
        );
      },
    },
  };
}
