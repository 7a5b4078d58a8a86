/** The scopes of API keys and their descriptions. */

import { words } from "./words";

export type Scope = keyof typeof words.scopes;

/** All scopes in the order that forms list them, grouped by resource. */
export const SCOPES = Object.keys(words.scopes) as Scope[];

/** Returns a scope's description, or undefined for a scope that only a newer control plane has. */
export function describeScope(scope: string): string | undefined {
  return scope === "*" ? words.everything : words.scopes[scope as Scope];
}
