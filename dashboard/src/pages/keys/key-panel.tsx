/** Detail panel and actions for the selected API key. */

import type { Key } from "@wcdn/client";
import { useState } from "react";
import { useApiQuery } from "@/api/calls";
import { Button, CloseButton } from "@/ui/button";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { QueryStateView } from "@/ui/state-view";
import { UntrustedText } from "@/ui/untrusted-text";
import { EditKeyDialog } from "./edit-dialog";
import { ExtendKeyExpiryDialog } from "./extend";
import { KeyAuditLink, KeyProperties } from "./properties";
import { RevokeKeyDialog } from "./revoke";
import { RotateKeyDialog } from "./rotate";
import { S3CredentialsButton } from "./s3-credentials";
import { isRevokedOrExpired } from "./status";
import { EndedKeyImpact } from "./transfer";
import { words } from "./words";

interface Props {
  id: string;
  /** All active keys. */
  keys: readonly Key[];
  close: () => void;
}

export function KeyPanel({ id, keys, close }: Props) {
  const [dialog, setDialog] = useState<"change" | "rotate" | "extend" | "revoke">();
  const query = useApiQuery("getKey", { id });
  // Placeholder data belongs to the previously selected key, so it is not shown.
  const found = query.isPlaceholderData ? undefined : query.data;
  const handleClose = () => setDialog(undefined);
  return (
    <Panel
      title={found ? <UntrustedText truncate="lines" text={found.name} /> : words.key}
      aside={<CloseButton close={close} />}
    >
      <QueryStateView query={{ ...query, data: found }} resourceName={words.keyNoun}>
        {(key) => (
          <>
            <PanelBody className="grid gap-4">
              <KeyProperties apiKey={key} />
              {isRevokedOrExpired(key) && <EndedKeyImpact key={key.id} apiKey={key} keys={keys} />}
              {!isRevokedOrExpired(key) && (
                <div className="flex flex-wrap gap-2">
                  <Button onClick={() => setDialog("change")}>{words.edit.open}</Button>
                  <Button onClick={() => setDialog("rotate")}>{words.rotate.open}</Button>
                  {!key.endsIfNotRotated && (
                    <Button onClick={() => setDialog("extend")}>{words.extend.open}</Button>
                  )}
                  <S3CredentialsButton apiKey={key} />
                  <Button kind="danger" onClick={() => setDialog("revoke")}>
                    {words.revoke.open}
                  </Button>
                </div>
              )}
            </PanelBody>
            <PanelFoot>
              <KeyAuditLink name={key.name} />
            </PanelFoot>
            {dialog === "change" && <EditKeyDialog id={id} close={handleClose} />}
            {dialog === "extend" && <ExtendKeyExpiryDialog id={id} close={handleClose} />}
            {dialog === "rotate" && <RotateKeyDialog apiKey={key} close={handleClose} />}
            {dialog === "revoke" && (
              <RevokeKeyDialog apiKey={key} keys={keys} close={handleClose} />
            )}
          </>
        )}
      </QueryStateView>
    </Panel>
  );
}
