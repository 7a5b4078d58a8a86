/** Dialog that downloads the whole audit log and verifies its hash chain in the browser. */

import { useEffect, useRef, useState } from "react";
import { useSession } from "@/api/session";
import { formatClock, formatDate, withZone } from "@/format/times";
import { Button } from "@/ui/button";
import { CopyLine } from "@/ui/copy";
import { Dialog } from "@/ui/dialog";
import { ErrorNotice } from "@/ui/error-notice";
import { Notice } from "@/ui/notice";
import { BrokenChainError, ChainVerifier, type VerifiedRange } from "./chain";
import { readLines } from "./lines";
import { words } from "./words";

interface Props {
  close: () => void;
  verified: (seq: number) => void;
}

interface VerifyProgress {
  read: number;
  whole?: VerifiedRange;
  problem?: Error;
}

const { verify } = words;

export function Verify({ close, verified }: Props) {
  const [found, setFound] = useState<VerifyProgress>();
  const running = useRef<AbortController>(undefined);
  const client = useSession((session) => session.client);
  useEffect(() => () => running.current?.abort(), []);
  const run = async () => {
    const controller = new AbortController();
    const { signal } = controller;
    running.current = controller;
    const chain = new ChainVerifier();
    setFound({ read: 0 });
    try {
      const { body } = await client.callRaw("exportAudit", { format: "jsonl" }, { signal });
      for await (const part of readLines(body)) {
        for (const line of part) chain.follow(line);
        setFound({ read: chain.entries });
      }
      const whole = chain.end();
      setFound({ read: chain.entries, whole });
      verified(whole.last);
    } catch (problem) {
      if (!signal.aborted) setFound({ read: chain.entries, problem: problem as Error });
    }
  };
  const isRunning = found && !found.whole && !found.problem;
  const actions = (
    <>
      <Button kind="bare" onClick={close}>
        {isRunning ? verify.stop : verify.close}
      </Button>
      {!found?.whole && (
        <Button kind="main" disabled={isRunning} onClick={() => void run()}>
          {verify.action}
        </Button>
      )}
    </>
  );
  return (
    <Dialog isOpen close={close} title={verify.title} actions={actions}>
      <p>{verify.detail}</p>
      {isRunning && <p role="status">{verify.read(found.read)}</p>}
      {found?.problem && <Problem of={found.problem} />}
      {found?.whole && <Result of={found.whole} />}
    </Dialog>
  );
}

function Problem({ of }: { of: Error }) {
  return (
    <ErrorNotice
      error={of}
      title={of instanceof BrokenChainError ? verify.broken : verify.failed}
    />
  );
}

function Result({ of: { first, last, signedAt } }: { of: VerifiedRange }) {
  const at = withZone(`${formatDate(signedAt)} ${formatClock(signedAt, { seconds: true })}`);
  return (
    <>
      <Notice>
        <b>{verify.whole(last)}.</b> {verify.wholeDetail(first, at)}
      </Notice>
      <p className="text-muted-foreground">{verify.signature}</p>
      <CopyLine>wcdn audit verify audit.jsonl</CopyLine>
    </>
  );
}
