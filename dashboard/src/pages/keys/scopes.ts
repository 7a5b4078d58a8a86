/** The scopes of API keys and their descriptions. */

import { scopesImpliedBy } from "@/api/scopes";
import { words } from "./words";

export type Scope = keyof typeof words.scopes;

/** All scopes in the order that forms list them, grouped by resource. */
export const SCOPES = Object.keys(words.scopes) as Scope[];

/** Returns the names of a key's scopes, without those that another one implies. */
export function minimalScopes(scopes: readonly string[]): string[] {
  if (scopes.includes("*")) return ["*"];
  const implied = new Set(scopes.flatMap(scopesImpliedBy));
  return scopes.filter((scope) => !implied.has(scope));
}

/** Returns a scope's description, or undefined for a scope that only a newer control plane has. */
export function describeScope(scope: string): string | undefined {
  return scope === "*" ? words.everything : words.scopes[scope as Scope];
}
