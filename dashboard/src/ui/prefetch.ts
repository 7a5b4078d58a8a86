/** Prefetches lazy modules when idle, so that they open instantly, even if the server is unreachable. */

type ModuleLoader<Module> = () => Promise<Module>;

const queuedModuleLoaders: ModuleLoader<unknown>[] = [];

/** Registers `load` for prefetching and returns it: `lazy(prefetch(() => import("./dialog")))`. */
export function prefetch<Module>(load: ModuleLoader<Module>): ModuleLoader<Module> {
  queuedModuleLoaders.push(load);
  return load;
}

/** Loads the registered modules one at a time, to keep the page responsive. */
export async function runPrefetches(): Promise<void> {
  for (const load of queuedModuleLoaders.splice(0)) {
    // The error is reported when the user opens the component.
    await load().catch(() => {});
  }
}
