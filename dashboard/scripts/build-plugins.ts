/** What a build adds to that of Vite: packed files, and a limit for what has to come before the first page. */

import { constants, gzipSync } from "node:zlib";
import type { Plugin } from "vite";

/** Bytes, packed, of all that the overview needs before it is there. */
const FIRST_LOAD = 160_000;

/** The folder stays in the repository, so that cargo can watch it; what is in it does not. */
const IGNORED = "# Filled by `npm run build`, and taken into the control plane.\n*\n!.gitignore\n";

const pack = (content: string | Uint8Array) =>
  gzipSync(content, { level: constants.Z_BEST_COMPRESSION });

/** Puts a packed file beside each one that gets smaller by it. */
export function packed(): Plugin {
  return {
    name: "packed",
    apply: "build",
    enforce: "post",
    generateBundle: {
      order: "post",
      handler(_, bundle) {
        for (const file of Object.values(bundle)) {
          const content = file.type === "chunk" ? file.code : file.source;
          const source = pack(content);
          if (source.length < content.length * 0.9) {
            this.emitFile({ type: "asset", fileName: `${file.fileName}.gz`, source });
          }
        }
        this.emitFile({ type: "asset", fileName: ".gitignore", source: IGNORED });
      },
    },
  };
}

/** Fails a build whose first page has more to load than is good for somebody with a slow line. */
export function limited(): Plugin {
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
          return pack(file?.type === "chunk" ? file.code : (file?.source ?? "")).length;
        });
        const size = sizes.reduce((sum, it) => sum + it, 0);
        if (size > FIRST_LOAD) {
          this.error(
            `the initial page load is ${size} bytes compressed, which exceeds the limit of ${FIRST_LOAD}`,
          );
        }
        this.info(`the initial page load is ${size} bytes compressed (limit: ${FIRST_LOAD})`);
      },
    },
  };
}
