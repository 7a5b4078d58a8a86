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

interface Props {
  explanation: UrlExplanation;
  /** Set if the user entered an ID, and the page chose the URL. */
  isById?: boolean;
}

export function UrlResponsePanel({ explanation, isById }: Props) {
  const { status, code, reason, redirects, fixes } = explanation;
  const isWorking = reason === "SERVED" || reason === "REDIRECT";
  const badge = status && (
    <Badge tone={isWorking ? "ok" : "bad"}>{[status, code].join(" ").trim()}</Badge>
  );
  return (
    <Panel title={isById ? words.idTitle : words.title} aside={badge}>
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        <UntrustedText text={explanation.summary} className="font-semibold" />
        <DescriptionList
          items={[
            [words.redirects, lines(redirects.map((it) => [it.status, it.url, it.rule].join(" ")))],
            [words.url, isById ? undefined : optional(explanation.url)],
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
          <div key={`${description} ${command ?? url}`} className="grid grid-cols-1 gap-1">
            <UntrustedText text={`${description}:`} />
            {command && <CopyableCommand>{command}</CopyableCommand>}
            {url && (
              <Link to="/explorer" search={{ id: url }} className="link break-all">
                <UntrustedText text={url} />
              </Link>
            )}
          </div>
        ))}
      </PanelBody>
    </Panel>
  );
}
