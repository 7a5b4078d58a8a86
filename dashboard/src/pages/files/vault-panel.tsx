/** What is true of the vault that is shown, and with whom it is shared. */

import type { Vault } from "@wcdn/client";
import { Link as LinkIcon, Pencil } from "lucide-react";
import { useState } from "react";
import { useMay } from "@/api/session";
import { visible } from "@/format/visible";
import { Button } from "@/ui/button";
import { Facts } from "@/ui/facts";
import { Foreign } from "@/ui/foreign";
import { Panel, PanelBody } from "@/ui/panel";
import { LinkDialog } from "./link-dialog";
import { Retention } from "./retention";
import { Share } from "./share";
import { SiteAddress } from "./site";
import { VaultDialog } from "./vault-dialog";
import { EndOfVault } from "./vault-end";
import { Fullness, renewal } from "./vaults";
import { words } from "./words";

export function VaultPanel({ vault, prefix = "" }: { vault: Vault; prefix?: string | undefined }) {
  const [asked, setAsked] = useState<"change" | "link">();
  const mayWrite = useMay("updateVault");
  const close = () => setAsked(undefined);
  const { access, site, epochs, tags, owner } = vault;
  return (
    <>
      <Panel title={<Foreign fit="line" of={vault.name} />}>
        <PanelBody className="grid gap-3">
          <Facts
            of={[
              [words.size, <Fullness key="size" of={vault} />],
              [words.access, words.accesses[access] ?? access],
              [words.website, site ? words.yes : words.no],
              [words.siteUrl, site ? <SiteAddress key="site" vault={vault} /> : undefined],
              [words.kept, vault.backend ? undefined : <Retention key="kept" epochs={epochs} />],
              [words.renewal, renewal(vault)],
              [words.owner, visible(owner)],
              [words.tags, tags.length > 0 ? visible(tags.join(", ")) : undefined],
            ]}
          />
          <div className="flex flex-wrap gap-2">
            {useMay("createLink") && (
              <Button onClick={() => setAsked("link")}>
                <LinkIcon /> {words.link}
              </Button>
            )}
            {mayWrite && (
              <Button onClick={() => setAsked("change")}>
                <Pencil /> {words.changeVault}
              </Button>
            )}
            <EndOfVault vault={vault} />
          </div>
        </PanelBody>
      </Panel>
      {useMay("listMembers") && <Share vault={vault} />}
      {asked === "link" && (
        <LinkDialog targets={[{ vault: vault.name, path: prefix }]} close={close} />
      )}
      {asked === "change" && <VaultDialog vault={vault} close={close} />}
    </>
  );
}
