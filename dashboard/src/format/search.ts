/** Validation of a page's search parameters: `validateSearch: stringParamsValidator("id", "vault")`. */

/** Returns a validator that keeps the named parameters as non-empty strings. The root route handles the rest. */
export function stringParamsValidator<Name extends string>(...names: Name[]) {
  return (search: Record<string, unknown>): { [name in Name]?: string } => {
    const params: { [name in Name]?: string } = {};
    for (const name of names) {
      // The router parses `?site=2048` as a number.
      const value = Number.isSafeInteger(search[name]) ? String(search[name]) : search[name];
      if (typeof value === "string" && value !== "") params[name] = value;
    }
    return params;
  };
}
