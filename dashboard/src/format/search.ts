/** Validation of a page's search parameters: `validateSearch: stringParamsValidator("id", "vault")`. */

/** Returns a validator that keeps the named parameters if they are non-empty strings. The root route handles the rest. */
export function stringParamsValidator<Name extends string>(...names: Name[]) {
  return (search: Record<string, unknown>): { [name in Name]?: string } => {
    const presentNames = names.filter(
      (name) => typeof search[name] === "string" && search[name] !== "",
    );
    return Object.fromEntries(presentNames.map((name) => [name, search[name]])) as {
      [name in Name]?: string;
    };
  };
}
