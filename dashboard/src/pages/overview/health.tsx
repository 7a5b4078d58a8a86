/** The control plane's answers to four questions: is it serving, funded and backed up, and is any job failing? */

import type { HealthAnswer, HealthReport } from "@wcdn/client";
import { CircleHelp } from "lucide-react";
import { Badge } from "@/ui/badge";
import { Panel } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { healthTone } from "./status";
import { words } from "./words";

const QUESTIONS = ["serving", "funding", "backups", "jobs"] as const;

export function HealthPanel({ report }: { report: HealthReport }) {
  return (
    <Panel title={words.health.title}>
      <dl className="divide-y">
        {QUESTIONS.map((question) => (
          <AnswerRow key={question} name={words.health[question]} answer={report[question]} />
        ))}
      </dl>
    </Panel>
  );
}

function AnswerRow({ name, answer }: { name: string; answer: HealthAnswer }) {
  const { state, summary, details } = answer;
  const label = words.health.states[state];
  const isUnknown = state === "unknown" || !label;
  return (
    <div className="grid grid-cols-[72px_minmax(0,1fr)] gap-x-3 px-4 py-2 max-sm:px-3 sm:grid-cols-[72px_88px_minmax(0,1fr)]">
      <dt className="font-semibold">{name}</dt>
      <dd>
        <Badge tone={healthTone(state)} icon={isUnknown ? CircleHelp : undefined}>
          {label ?? state}
        </Badge>
      </dd>
      <dd className="max-sm:col-span-2">
        <UntrustedText text={summary} />{" "}
        <UntrustedText text={details.join(" ")} className="text-muted-foreground" />
      </dd>
    </div>
  );
}
