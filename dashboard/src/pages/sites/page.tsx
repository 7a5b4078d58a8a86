/** The Sites route: the list of sites, or the page of one site. */

import { useNavigate, useSearch } from "@tanstack/react-router";
import { FolderUp } from "lucide-react";
import { useState } from "react";
import { useCanCall } from "@/api/session";
import { FilePickerButton } from "@/pages/uploads/choose";
import { FullPageDropZone } from "@/pages/uploads/drop";
import type { SelectedFile } from "@/pages/uploads/queue";
import { DeployDialog } from "./deploy-dialog";
import { type SiteFolder, toSiteFolder } from "./folder";
import { SiteListPage } from "./list-page";
import { useSite } from "./query";
import { SitePage } from "./site-page";
import { WalrusSiteDetails } from "./walrus/details";
import { isObjectId } from "./walrus/site";
import { words } from "./words";

export function SitesPage() {
  const { site: name, walrusSite = "" } = useSearch({ from: "/sites" });
  const navigate = useNavigate({ from: "/sites" });
  const site = useSite(name);
  const canDeploy = useCanCall("createDeploy") && (!name || site.data !== undefined);
  const canListWalrusSites = useCanCall("listWalrusSites");
  // Kept here so that the dialog stays open when a deploy navigates to its site.
  const [folder, setFolder] = useState<SiteFolder>();
  if (!name && canListWalrusSites && isObjectId(walrusSite)) {
    return <WalrusSiteDetails key={walrusSite} objectId={walrusSite.toLowerCase()} />;
  }
  const review = (files: SelectedFile[]) => setFolder(toSiteFolder(files));
  const deployButton = canDeploy && (
    <FilePickerButton pickerType="folder" kind="primary" choose={review}>
      <FolderUp /> {words.chooseFolder}
    </FilePickerButton>
  );
  return (
    <>
      {name ? (
        <SitePage key={name} name={name} query={site} deployButton={deployButton} />
      ) : (
        <SiteListPage deployButton={deployButton} />
      )}
      {canDeploy && (
        <FullPageDropZone
          message={folder ? words.dropBlocked : words.dropHere}
          onFiles={folder ? undefined : review}
        />
      )}
      {folder && (
        <DeployDialog
          folder={folder}
          initialSite={name}
          onDeployed={(site) => void navigate({ search: { site } })}
          close={() => setFolder(undefined)}
        />
      )}
    </>
  );
}
