/** Button that exports the displayed data as CSV. */

import { Download } from "lucide-react";
import { useState } from "react";
import type { ParamsOf } from "@/api/calls";
import { useSession } from "@/api/session";
import { Button } from "@/ui/button";
import { downloadFile } from "@/ui/download";
import { toast } from "@/ui/toast";
import { words } from "./words";

/** Operations that support `format=csv`. */
type CsvOperation = "getTraffic" | "listTop" | "getUsage";

interface Props<Name extends CsvOperation> {
  operation: Name;
  /** Builds the request parameters on click, so that the time range ends at that moment. */
  getParams: () => ParamsOf<Name>;
  /** File name, without the extension. */
  name: string;
}

export function CsvButton<Name extends CsvOperation>({ operation, getParams, name }: Props<Name>) {
  const [isRunning, setRunning] = useState(false);
  const run = async () => {
    setRunning(true);
    try {
      const { client } = useSession.getState();
      const query = { ...getParams(), format: "csv" } as ParamsOf<CsvOperation>;
      const response = await client.callRaw(operation as "getUsage", query as ParamsOf<"getUsage">);
      downloadFile(await response.blob(), `${name}.csv`);
    } catch (error) {
      toast.error(words.exportFailed, error);
    } finally {
      setRunning(false);
    }
  };
  return (
    <Button disabled={isRunning} onClick={run}>
      <Download /> {words.download}
    </Button>
  );
}
