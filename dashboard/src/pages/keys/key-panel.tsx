/** Detail panel and actions for the selected API key. */

import type { Key, MadeKey } from "@wcdn/client";
import { useState } from "react";
import { useApiQuery } from "@/api/calls";
import { Button, CloseButton } from "@/ui/button";
import { Notice } from "@/ui/notice";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { StateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { EditKeyDialog } from "./edit-dialog";
import { ExtendKey } from "./extend";
import { KeyAuditLink, KeyProperties } from "./properties";
import { RevokeKey } from "./revoke";
import { RotateKey } from "./rotate";
import { KeySecretDialog } from "./secret-dialog";
import { isRevokedOrExpired } from "./status";
import { words } from "./words";

interface Props {
  id: string;
  /** All active keys. */
  keys: readonly Key[];
  close: () => void;
}

export function KeyPanel({ id, keys, close }: Props) {
  const [asked, setAsked] = useState<"change" | "rotate" | "extend" | "revoke">();
  const [text, setText] = useState<MadeKey>();
  const [goingOn, setGoingOn] = useState<readonly string[]>([]);
  const query = useApiQuery("getKey", { id });
  // Placeholder data belongs to the previously selected key, so it is not shown.
  const found = query.isPlaceholderData ? undefined : query.data;
  const leave = () => setAsked(undefined);
  return (
    <Panel
      title={found ? <UntrustedText fit="lines" of={found.name} /> : words.key}
      aside={<CloseButton close={close} />}
    >
      <StateView query={{ ...query, data: found }} what={words.theKey}>
        {(key) => (
          <>
            <PanelBody className="grid gap-4">
              {goingOn.length > 0 && (
                <Notice tone="warn">
                  {words.revoke.goOn(goingOn.length)}{" "}
                  <b>
                    <UntrustedText of={goingOn.join(", ")} />
                  </b>
                </Notice>
              )}
              <KeyProperties of={key} />
              {!isRevokedOrExpired(key) && (
                <div className="flex flex-wrap gap-2">
                  <Button onClick={() => setAsked("change")}>{words.change.open}</Button>
                  <Button onClick={() => setAsked("rotate")}>{words.rotate.open}</Button>
                  {!key.endsIfNotRotated && (
                    <Button onClick={() => setAsked("extend")}>{words.extend.open}</Button>
                  )}
                  <Button kind="risk" onClick={() => setAsked("revoke")}>
                    {words.revoke.open}
                  </Button>
                </div>
              )}
            </PanelBody>
            <PanelFoot>
              <KeyAuditLink name={key.name} />
            </PanelFoot>
            {asked === "change" && <EditKeyDialog of={key} close={leave} />}
            {asked === "extend" && <ExtendKey of={key} close={leave} />}
            {asked === "rotate" && (
              <RotateKey
                of={key}
                close={leave}
                rotated={(made) => {
                  leave();
                  setText(made);
                }}
              />
            )}
            {asked === "revoke" && (
              <RevokeKey
                of={key}
                keys={keys}
                close={leave}
                revoked={(made) => {
                  leave();
                  setGoingOn(made);
                }}
              />
            )}
          </>
        )}
      </StateView>
      {text && <KeySecretDialog of={text} stored={() => setText(undefined)} />}
    </Panel>
  );
}
