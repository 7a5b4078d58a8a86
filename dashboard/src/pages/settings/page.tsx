/** As whom you are here, how pages are shown, and how programs ask for the same. */

import { Link } from "@tanstack/react-router";
import { signOutAllTabs, useMay, useSession } from "@/api/session";
import { AboutKey } from "@/pages/keys/about";
import { words as frame } from "@/shell/words";
import { Button } from "@/ui/button";
import { PageHeader } from "@/ui/page-header";
import { Columns, Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { ControlPlane } from "./control";
import { Developers } from "./developers";
import { settingsSaid } from "./sentence";
import { Shown } from "./shown";
import { words } from "./words";

export function Settings() {
  const key = useSession((session) => session.key);
  const seesKeys = useMay("getKey");
  if (!key) return null;
  const { tone, sentence, detail } = settingsSaid(key);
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
            <Shown />
            <ControlPlane />
          </>
        }
      >
        <Panel title={words.key.title}>
          <PanelBody>
            <AboutKey of={key} />
          </PanelBody>
          {seesKeys && (
            <PanelFoot>
              <Link to="/keys" search={{ id: key.id }} className="link">
                {words.key.details}
              </Link>
            </PanelFoot>
          )}
        </Panel>
        <Developers />
      </Columns>
    </>
  );
}
