/** Mock people, sessions and trust rules. One person has a malicious name. */

import type { Person, TrustRule } from "@wcdn/client";
import { MockApiError, type MockHandlers } from "../control-plane";
import { DAY, mockCaller, mockSession } from "../fixtures";
import { createMockState } from "../mock-state";
import { isoTimeAgo, MINUTE_MS } from "../scenario";

const mockPerson = (id: string, name: string, overrides: Partial<Person> = {}): Person => ({
  id,
  name,
  issuer: "https://id.example.com",
  subject: id.slice(4),
  roles: ["acme-developer"],
  signedInAt: isoTimeAgo(30 * MINUTE_MS),
  offboardedAt: null,
  ...overrides,
});

const people = createMockState(() => [
  mockPerson("per_ann", "ann@example.com"),
  mockPerson("per_bob", "bob@example.com", { offboardedAt: isoTimeAgo(3 * DAY) }),
  mockPerson("per_eve", `<img src=x onerror="alert(1)">\u202egnp.exe`, { roles: ["operator"] }),
]);

const sessions = createMockState(() => [
  mockSession(),
  mockSession({ id: "ses_cli", kind: "cli" }),
  mockSession({
    id: "ses_ci",
    kind: "ci",
    keyName: "blog",
    personId: null,
    role: null,
    trustRule: "blog",
  }),
]);

const trustRules = createMockState((): TrustRule[] => [
  {
    name: "blog",
    issuer: "https://token.actions.githubusercontent.com",
    audience: "https://control.example.com",
    claims: { ref: "refs/heads/main", repository_id: "74", repository_owner_id: "9" },
    key: mockCaller({ name: "blog", scopes: ["sites:deploy"], owners: ["acme"] }).key,
  },
]);

function findPerson(id: string): Person {
  const found = people.value.find((person) => person.id === id);
  if (!found) throw new MockApiError(404, "PERSON_UNKNOWN", `person "${id}" not found`);
  return found;
}

export const handlers: MockHandlers = {
  listPeople: () => ({ items: people.value }),
  getPersonImpact: ({ id }) => ({
    stops: sessions.value
      .filter(({ personId }) => personId === id)
      .map(({ id, kind }) => ({ kind: "session", name: id, description: `Session (${kind})` })),
    remains: [
      {
        kind: "domain",
        name: "blog.example.org",
        description: 'Domain "blog.example.org" of the site "blog"',
        command: "wcdn domains delete blog.example.org --site blog",
      },
    ],
    truncated: false,
    historyStartsAt: isoTimeAgo(90 * DAY),
  }),
  offboardPerson: ({ id }) => {
    sessions.value = sessions.value.filter(({ personId }) => personId !== id);
    return Object.assign(findPerson(id), { offboardedAt: new Date().toISOString() });
  },
  restorePerson: ({ id }) => Object.assign(findPerson(id), { offboardedAt: null }),
  listSessions: () => ({ items: sessions.value }),
  revokeSession: ({ id }) => {
    sessions.value = sessions.value.filter((session) => session.id !== id);
    return undefined;
  },
  listTrustRules: () => ({ items: trustRules.value }),
  deleteTrustRule: ({ id }) => {
    trustRules.value = trustRules.value.filter(({ name }) => name !== id);
    sessions.value = sessions.value.filter(({ trustRule }) => trustRule !== id);
    return undefined;
  },
};
