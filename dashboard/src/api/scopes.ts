/** Scopes that imply other scopes. Mirrors the control plane's rules. */

const IMPLIED_SCOPES: Record<string, readonly string[]> = {
  "blocks:write": ["blocks:read"],
  "cache:purge_all": ["cache:purge"],
  "files:write": ["files:read", "files:upload", "sites:deploy", "sites:preview"],
  "nodes:admin": ["nodes:read"],
  "origins:write": ["origins:read"],
  "pins:write": ["pins:read"],
  "sites:deploy": ["sites:preview"],
};

/** Returns the other scopes that a scope grants. */
export function scopesImpliedBy(scope: string): readonly string[] {
  return IMPLIED_SCOPES[scope] ?? [];
}

/** Returns whether `scopes` grants `scope`, directly or by implication. */
export function hasScope(scopes: readonly string[], scope: string): boolean {
  return scopes.some(
    (value) => value === "*" || value === scope || scopesImpliedBy(value).includes(scope),
  );
}

/** Returns the names of a key's scopes, without those that another one implies. */
export function minimalScopes(scopes: readonly string[]): string[] {
  if (scopes.includes("*")) return ["*"];
  const implied = new Set(scopes.flatMap(scopesImpliedBy));
  return scopes.filter((scope) => !implied.has(scope));
}
