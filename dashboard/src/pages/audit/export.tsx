/** Menu that downloads the filtered audit log as a file. */

import { Download } from "lucide-react";
import { useState } from "react";
import { useSession } from "@/api/session";
import { useTimeZone } from "@/format/times";
import { Button } from "@/ui/button";
import { downloadFile } from "@/ui/download";
import { Menu, MenuItem } from "@/ui/menu";
import { toast } from "@/ui/toast";
import { type AuditFilter, toAuditParams } from "./filter";
import { words } from "./words";

type ExportFormat = keyof typeof words.formats;

export function AuditExportMenu({ filter }: { filter: AuditFilter }) {
  const [isBusy, setBusy] = useState(false);
  const client = useSession((session) => session.client);
  const { zone } = useTimeZone();
  const download = async (format: ExportFormat) => {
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
        <MenuItem key={format} onSelect={() => void download(format as ExportFormat)}>
          {name}
        </MenuItem>
      ))}
    </Menu>
  );
}
