/** Panel with the response that a URL gets, its cause and the suggested fixes. */

import { Link } from "@tanstack/react-router";
import type { UrlExplanation } from "@wcdn/client";
import { Badge } from "@/ui/badge";
import { CopyableCommand } from "@/ui/copy";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { UntrustedText } from "@/ui/untrusted-text";
import { words as explorerWords } from "./words";

const words = explorerWords.urlResponse;

const optional = (text?: string | null) => (text ? <UntrustedText text={text} /> : undefined);

function lines(texts: string[]) {
  if (texts.length === 0) return undefined;
  return texts.map((text) => (
    <UntrustedText key={text} text={text} className="block not-first:mt-2" />
  ));
}

export function UrlResponsePanel({ explanation }: { explanation: UrlExplanation }) {
  const { status, code, reason, redirects, fixes } = explanation;
  const isWorking = reason === "SERVED" || reason === "REDIRECT";
  const badge = status && (
    <Badge tone={isWorking ? "ok" : "bad"}>{[status, code].join(" ").trim()}</Badge>
  );
  return (
    <Panel title={words.title} aside={badge}>
      <PanelBody className="grid gap-3">
        <UntrustedText text={explanation.summary} className="font-semibold" />
        <DescriptionList
          items={[
            [words.redirects, lines(redirects.map((it) => [it.status, it.url, it.rule].join(" ")))],
            [words.url, optional(explanation.url)],
            [words.edge, optional(explanation.edge)],
            [words.site, optional(explanation.site)],
            [words.deploy, optional(explanation.deploy)],
            [words.vault, optional(explanation.vault)],
            [words.file, optional(explanation.file)],
            [words.version, explanation.version ?? undefined],
            [words.rule, optional(explanation.rule)],
            [words.notes, lines(explanation.notes)],
            [words.fetches, lines(explanation.fetches ?? [])],
          ]}
        />
        {fixes.map(({ description, command, url }) => (
          <div key={`${description} ${command ?? url}`} className="grid gap-1">
            <UntrustedText text={`${description}:`} />
            {command && <CopyableCommand>{command}</CopyableCommand>}
            {url && (
              <Link to="/explorer" search={{ id: url }} className="link">
                <UntrustedText text={url} />
              </Link>
            )}
          </div>
        ))}
      </PanelBody>
    </Panel>
  );
}
