/** The Settings page: the signed-in key, display preferences and API examples. */

import { Link } from "@tanstack/react-router";
import { signOutAllTabs, useCanCall, useSession } from "@/api/session";
import { KeyProperties } from "@/pages/keys/properties";
import { S3CredentialsButton } from "@/pages/keys/s3-credentials";
import { words as shellWords } from "@/shell/words";
import { Button } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { Panel, PanelBody, PanelFoot, TwoColumnLayout } from "@/ui/panel";
import { ControlPlanePanel } from "./control";
import { ApiExamples } from "./developers";
import { Preferences } from "./preferences";
import { settingsStatus } from "./status";
import { words } from "./words";

export function SettingsPage() {
  const key = useSession((session) => session.key);
  const hasSession = useSession(({ session }) => session !== undefined);
  const canReadKeys = useCanCall("getKey");
  if (!key) return null;
  const { tone, summary, detail } = settingsStatus(key);
  return (
    <>
      <PageHeader
        name={shellWords.pages.settings}
        tone={tone}
        summary={summary}
        detail={detail}
        actions={<Button onClick={signOutAllTabs}>{words.key.signOut}</Button>}
      />
      <TwoColumnLayout
        aside={
          <>
            <Preferences />
            <ControlPlanePanel />
          </>
        }
      >
        <Panel title={hasSession ? words.key.roleTitle : words.key.title}>
          <PanelBody className="grid gap-4">
            <KeyProperties apiKey={key} />
            {!hasSession && (
              <div>
                <S3CredentialsButton apiKey={key} />
              </div>
            )}
          </PanelBody>
          {canReadKeys && !hasSession && (
            <PanelFoot>
              <Link to="/keys" search={{ id: key.id }} className="link">
                {words.key.details}
              </Link>
            </PanelFoot>
          )}
        </Panel>
        <ApiExamples />
      </TwoColumnLayout>
    </>
  );
}
