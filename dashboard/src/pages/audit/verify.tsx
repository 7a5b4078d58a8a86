/** Dialog that downloads the whole audit log and verifies its hash chain in the browser. */

import { useEffect, useRef, useState } from "react";
import { useSession } from "@/api/session";
import { appendTimeZone, formatDate, formatTimeOfDay } from "@/format/times";
import { Button } from "@/ui/button";
import { CopyableCommand } from "@/ui/copy";
import { Dialog } from "@/ui/dialog";
import { ErrorNotice } from "@/ui/error-notice";
import { Notice } from "@/ui/notice";
import { BrokenChainError, ChainVerifier, type VerifiedRange } from "./chain";
import { readLines } from "./lines";
import { words } from "./words";

interface Props {
  close: () => void;
  onVerified: (seq: number) => void;
}

interface VerifyProgress {
  entriesRead: number;
  verifiedRange?: VerifiedRange;
  problem?: Error;
}

const { verify } = words;

export function VerifyChainDialog({ close, onVerified }: Props) {
  const [progress, setProgress] = useState<VerifyProgress>();
  const running = useRef<AbortController>(undefined);
  const client = useSession((session) => session.client);
  useEffect(() => () => running.current?.abort(), []);
  const run = async () => {
    const controller = new AbortController();
    const { signal } = controller;
    running.current = controller;
    const chain = new ChainVerifier();
    setProgress({ entriesRead: 0 });
    try {
      const { body } = await client.callRaw("exportAudit", { format: "jsonl" }, { signal });
      for await (const part of readLines(body)) {
        for (const line of part) chain.verifyLine(line);
        setProgress({ entriesRead: chain.entries });
      }
      const verifiedRange = chain.end();
      setProgress({ entriesRead: chain.entries, verifiedRange });
      onVerified(verifiedRange.last);
    } catch (problem) {
      if (!signal.aborted) setProgress({ entriesRead: chain.entries, problem: problem as Error });
    }
  };
  const isRunning = progress && !progress.verifiedRange && !progress.problem;
  const actions = (
    <>
      <Button kind="ghost" onClick={close}>
        {isRunning ? verify.stop : verify.close}
      </Button>
      {!progress?.verifiedRange && (
        <Button kind="primary" disabled={isRunning} onClick={() => void run()}>
          {verify.action}
        </Button>
      )}
    </>
  );
  return (
    <Dialog isOpen close={close} title={verify.title} actions={actions}>
      <p>{verify.detail}</p>
      {isRunning && <p role="status">{verify.progress(progress.entriesRead)}</p>}
      {progress?.problem && <VerificationError error={progress.problem} />}
      {progress?.verifiedRange && <VerificationResult range={progress.verifiedRange} />}
    </Dialog>
  );
}

function VerificationError({ error }: { error: Error }) {
  return (
    <ErrorNotice
      error={error}
      title={error instanceof BrokenChainError ? verify.broken : verify.failed}
    />
  );
}

function VerificationResult({ range: { first, last, signedAt } }: { range: VerifiedRange }) {
  const at = appendTimeZone(
    `${formatDate(signedAt)} ${formatTimeOfDay(signedAt, { seconds: true })}`,
  );
  return (
    <>
      <Notice>
        <b>{verify.verified(last)}.</b> {verify.verifiedDetail(first, at)}
      </Notice>
      <p className="text-muted-foreground">{verify.signature}</p>
      <CopyableCommand>wcdn audit verify audit.jsonl</CopyableCommand>
    </>
  );
}
