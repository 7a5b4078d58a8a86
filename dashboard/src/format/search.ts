/** Parsing and validation of a page's search parameters, which are all text. */

/**
 * Parses a query string for the router. Its default parser reads values as JSON, which would round a
 * decimal blob ID, and turn a name such as `1.10` or `true` into another type.
 */
export function parseSearch(query: string): Record<string, string> {
  const entries = [...new URLSearchParams(query)];
  return Object.fromEntries(entries.map(([name, value]) => [name, unquote(value)]));
}

/** Formats a query string that `parseSearch` reads back unchanged. Omits undefined values. */
export function stringifySearch(search: Record<string, string | undefined>): string {
  const params = new URLSearchParams();
  for (const [name, value] of Object.entries(search)) {
    if (value === undefined) continue;
    params.set(name, unquote(value) === value ? value : JSON.stringify(value));
  }
  const query = params.toString();
  return query && `?${query}`;
}

/** Returns a `validateSearch` that keeps the named parameters unless they are empty. The root route handles the rest. */
export function stringParamsValidator<Name extends string>(...names: Name[]) {
  return (search: Record<string, unknown>): { [name in Name]?: string } => {
    const params: { [name in Name]?: string } = {};
    for (const name of names) {
      const value = search[name];
      if (typeof value === "string" && value !== "") params[name] = value;
    }
    return params;
  };
}

/** Decodes a JSON string, which saved links such as `/audit?entry="1838"` contain. Other text is unchanged. */
function unquote(value: string): string {
  if (!/^".*"$/s.test(value)) return value;
  try {
    return JSON.parse(value);
  } catch {
    return value;
  }
}
