/** Menu that downloads the filtered audit log as a file. */

import { Download } from "lucide-react";
import { useState } from "react";
import { useSession } from "@/api/session";
import { useZone } from "@/format/times";
import { Button } from "@/ui/button";
import { downloadFile } from "@/ui/download";
import { Menu, MenuItem } from "@/ui/menu";
import { toast } from "@/ui/toast";
import { type Filter, toAuditParams } from "./filter";
import { words } from "./words";

type Format = keyof typeof words.formats;

export function Export({ filter }: { filter: Filter }) {
  const [isBusy, setBusy] = useState(false);
  const client = useSession((session) => session.client);
  const { zone } = useZone();
  const download = async (format: Format) => {
    setBusy(true);
    try {
      const response = await client.callRaw("exportAudit", {
        ...toAuditParams(filter, zone),
        format,
      });
      downloadFile(await response.blob(), `audit.${format}`);
    } catch (error) {
      toast.error(words.exportFailed, error);
    } finally {
      setBusy(false);
    }
  };
  const trigger = (
    <Button disabled={isBusy}>
      <Download /> {words.export}
    </Button>
  );
  return (
    <Menu trigger={trigger}>
      {Object.entries(words.formats).map(([format, name]) => (
        <MenuItem key={format} onSelect={() => void download(format as Format)}>
          {name}
        </MenuItem>
      ))}
    </Menu>
  );
}
