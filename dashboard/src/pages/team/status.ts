/** Status line of the Team page. */

import type { Person } from "@wcdn/client";
import { words } from "./words";

const { statusText } = words;

/** Each list is undefined unless it is loaded completely. */
interface Team {
  people?: readonly Pick<Person, "offboardedAt">[] | undefined;
  sessions?: readonly unknown[] | undefined;
  trustRules?: readonly unknown[] | undefined;
}

export function teamStatus({ people, sessions, trustRules }: Team): string {
  const parts = [
    people && statusText.people(people.filter(({ offboardedAt }) => !offboardedAt).length),
    sessions && statusText.sessions(sessions.length),
    trustRules && statusText.trustRules(trustRules.length),
  ];
  return parts.filter(Boolean).join(", ");
}
