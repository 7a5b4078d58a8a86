/** The key that is open, and what can be done with it. */

import type { Key, MadeKey } from "@wcdn/client";
import { useState } from "react";
import { useCall } from "@/api/calls";
import { Button, CloseButton } from "@/ui/button";
import { Foreign } from "@/ui/foreign";
import { Notice } from "@/ui/notice";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { StateView } from "@/ui/state-view";
import { AboutKey, LogOfKey } from "./about";
import { ChangeKey } from "./change";
import { ExtendKey } from "./extend";
import { RevokeKey } from "./revoke";
import { RotateKey } from "./rotate";
import { isOver } from "./sentence";
import { TextOfKey } from "./text-of-key";
import { words } from "./words";

interface Props {
  id: string;
  /** All that are good. */
  keys: readonly Key[];
  close: () => void;
}

export function OpenedKey({ id, keys, close }: Props) {
  const [asked, setAsked] = useState<"change" | "rotate" | "extend" | "revoke">();
  const [text, setText] = useState<MadeKey>();
  const [goingOn, setGoingOn] = useState<readonly string[]>([]);
  const query = useCall("getKey", { id });
  // What was known of another one is not shown as this one.
  const found = query.isPlaceholderData ? undefined : query.data;
  const leave = () => setAsked(undefined);
  return (
    <Panel
      title={found ? <Foreign fit="lines" of={found.name} /> : words.key}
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
                    <Foreign of={goingOn.join(", ")} />
                  </b>
                </Notice>
              )}
              <AboutKey of={key} />
              {!isOver(key) && (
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
              <LogOfKey name={key.name} />
            </PanelFoot>
            {asked === "change" && <ChangeKey of={key} close={leave} />}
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
      {text && <TextOfKey of={text} stored={() => setText(undefined)} />}
    </Panel>
  );
}
