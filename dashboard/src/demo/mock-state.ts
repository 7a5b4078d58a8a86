/** Reset functions for the mock state that persists between calls. Each test starts from the initial state. */

const resetters: (() => void)[] = [];

/** Creates resettable state for mock handlers, which read and write it through `now`. */
export function mockState<Value>(first: () => Value): { now: Value } {
  const memory = { now: first() };
  resetters.push(() => {
    memory.now = first();
  });
  return memory;
}

export function resetMockState(): void {
  for (const again of resetters) again();
}
