/** The Settings page: the signed-in key, display preferences and API examples. */

import { Link } from "@tanstack/react-router";
import { signOutAllTabs, useCanCall, useSession } from "@/api/session";
import { KeyProperties } from "@/pages/keys/properties";
import { words as frame } from "@/shell/words";
import { Button } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { Columns, Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { ControlPlane } from "./control";
import { ApiExamples } from "./developers";
import { Preferences } from "./preferences";
import { settingsStatus } from "./status";
import { words } from "./words";

export function Settings() {
  const key = useSession((session) => session.key);
  const seesKeys = useCanCall("getKey");
  if (!key) return null;
  const { tone, sentence, detail } = settingsStatus(key);
  return (
    <>
      <PageHeader
        name={frame.pages.settings}
        tone={tone}
        sentence={sentence}
        detail={detail}
        actions={<Button onClick={signOutAllTabs}>{words.key.forget}</Button>}
      />
      <Columns
        aside={
          <>
            <Preferences />
            <ControlPlane />
          </>
        }
      >
        <Panel title={words.key.title}>
          <PanelBody>
            <KeyProperties of={key} />
          </PanelBody>
          {seesKeys && (
            <PanelFoot>
              <Link to="/keys" search={{ id: key.id }} className="link">
                {words.key.details}
              </Link>
            </PanelFoot>
          )}
        </Panel>
        <ApiExamples />
      </Columns>
    </>
  );
}
