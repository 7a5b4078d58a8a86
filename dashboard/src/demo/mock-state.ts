/** Reset functions for the mock state that persists between calls. Each test starts from the initial state. */

const resetters: (() => void)[] = [];

/** Creates resettable state for mock handlers, which read and write it through `value`. */
export function mockState<Value>(initial: () => Value): { value: Value } {
  const state = { value: initial() };
  resetters.push(() => {
    state.value = initial();
  });
  return state;
}

export function resetMockState(): void {
  for (const reset of resetters) reset();
}
