/** The "Copy link" control. For a vault that is not public, it offers a signed URL first. */

import type { File as Stored } from "@wcdn/client";
import { Link as LinkIcon } from "lucide-react";
import { type ReactNode, useState } from "react";
import { useCanCall } from "@/api/session";
import { useViewFilter } from "@/api/view";
import { SignedUrlDialog, toSigningTarget } from "@/pages/files/link-dialog";
import { Button } from "@/ui/button";
import { Menu, MenuItem } from "@/ui/menu";
import { blobUrl, copyLinks, namedUrl, useIsFileInPublicVault } from "./links";
import { words } from "./words";

interface Props {
  files: readonly Stored[];
  /** The button's label. */
  children: ReactNode;
}

export function CopyLinksButton({ files, children }: Props) {
  const [isSigning, setSigning] = useState(false);
  const { region } = useViewFilter();
  const isPublic = files.every(useIsFileInPublicVault());
  const named = files.filter(({ trashedAt, needsPin }) => !trashedAt && !needsPin);
  const canSign = useCanCall("createLink") && named.length > 0;
  const byName = named.flatMap((file) => namedUrl(file, region) ?? []);
  const byId = files.flatMap((file) => blobUrl(file, region) ?? []);
  if (byName.length === 0 && byId.length === 0) return null;
  const trigger = (
    <Button>
      <LinkIcon /> {children}
    </Button>
  );
  return (
    <>
      <Menu trigger={trigger}>
        {!isPublic && canSign && (
          <MenuItem onSelect={() => setSigning(true)}>{words.signed}</MenuItem>
        )}
        {byName.length > 0 && (
          <MenuItem onSelect={() => copyLinks(byName)}>
            {isPublic ? words.byName : words.byNameRestricted}
          </MenuItem>
        )}
        {byId.length > 0 && (
          <MenuItem onSelect={() => copyLinks(byId)}>
            {isPublic ? words.byId : words.byIdRestricted}
          </MenuItem>
        )}
      </Menu>
      {isSigning && (
        <SignedUrlDialog targets={named.map(toSigningTarget)} close={() => setSigning(false)} />
      )}
    </>
  );
}
