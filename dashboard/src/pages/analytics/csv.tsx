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
  call: Name;
  /** Builds the request parameters on click, so that the time range ends at that moment. */
  takes: () => ParamsOf<Name>;
  /** File name, without the extension. */
  name: string;
}

export function CsvButton<Name extends CsvOperation>({ call, takes, name }: Props<Name>) {
  const [isRunning, setRunning] = useState(false);
  const run = async () => {
    setRunning(true);
    try {
      const { client } = useSession.getState();
      const asked = { ...takes(), format: "csv" } as ParamsOf<CsvOperation>;
      const response = await client.callRaw(call as "getUsage", asked as ParamsOf<"getUsage">);
      downloadFile(await response.blob(), `${name}.csv`);
    } catch (error) {
      toast.failed(words.notDownloaded, error);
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
