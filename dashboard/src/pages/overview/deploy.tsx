/** The deploy dialog for a folder chosen on the overview. It is loaded on demand. */

import { useNavigate } from "@tanstack/react-router";
import { useMemo, useState } from "react";
import { DeployDialog } from "@/pages/sites/deploy-dialog";
import { toSiteFolder } from "@/pages/sites/folder";
import type { SelectedFile } from "@/pages/uploads/queue";

interface Props {
  files: SelectedFile[];
  close: () => void;
}

export default function DeployFolder({ files, close }: Props) {
  const navigate = useNavigate();
  const folder = useMemo(() => toSiteFolder(files), [files]);
  // Navigating would unmount the dialog, so the site opens only after the user has seen the result.
  const [site, setSite] = useState<string>();
  return (
    <DeployDialog
      folder={folder}
      initialSite={undefined}
      onDeployed={setSite}
      close={site ? () => void navigate({ to: "/sites", search: { site } }) : close}
    />
  );
}
