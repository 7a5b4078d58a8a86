/** Reset functions for the mock state that persists between calls. Each test starts from the initial state. */

const resetCallbacks: (() => void)[] = [];

/** Creates resettable state for mock handlers, which read and write it through `value`. */
export function createMockState<Value>(initial: () => Value): { value: Value } {
  const state = { value: initial() };
  resetCallbacks.push(() => {
    state.value = initial();
  });
  return state;
}

export function resetMockState(): void {
  for (const reset of resetCallbacks) reset();
}
