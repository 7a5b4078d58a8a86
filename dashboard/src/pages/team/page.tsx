/** The Team page: people, sessions and trust rules. A person who may not manage keys sees only their own sessions. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import { useApiList } from "@/api/calls";
import { useCanCall } from "@/api/session";
import { words as shellWords } from "@/shell/words";
import { ListDetailLayout } from "@/ui/list-detail-layout";
import { PageHeader } from "@/ui/page-header";
import { PeoplePanel } from "./people";
import { PersonPanel } from "./person-panel";
import { SessionsPanel } from "./sessions";
import { teamStatus } from "./status";
import { TrustRulesPanel } from "./trust-rules";
import { words } from "./words";

function completeItems<Item>(list: { items: Item[] | undefined; hasNextPage: boolean }) {
  return list.hasNextPage ? undefined : list.items;
}

export function TeamPage() {
  const { person: personId } = useSearch({ from: "/team" });
  const navigate = useNavigate({ from: "/team" });
  const isAdmin = useCanCall("listPeople");
  const people = useApiList("listPeople", {}, { pollSeconds: 30, enabled: isAdmin });
  const sessions = useApiList("listSessions", {}, { pollSeconds: 30 });
  const trustRules = useApiList("listTrustRules", {}, { pollSeconds: 30, enabled: isAdmin });
  const person = people.items?.find(({ id }) => id === personId);
  const show = (person?: string) =>
    void navigate({ search: (search) => ({ ...search, person }), replace: true });
  const summary = teamStatus({
    people: completeItems(people),
    sessions: completeItems(sessions),
    trustRules: completeItems(trustRules),
  });
  return (
    <>
      <PageHeader name={shellWords.pages.team} summary={summary} />
      <ListDetailLayout
        openId={person?.id}
        detail={person && <PersonPanel key={person.id} person={person} close={() => show()} />}
      >
        {isAdmin && <PeoplePanel list={people} openId={person?.id} show={show} />}
        <SessionsPanel
          title={isAdmin ? words.sessions.title : words.sessions.ownTitle}
          list={sessions}
        />
        {isAdmin && <TrustRulesPanel list={trustRules} />}
      </ListDetailLayout>
    </>
  );
}
