/** Search form of the Explorer, which accepts IDs, URLs and file names. */

import { useNavigate } from "@tanstack/react-router";
import { type FormEvent, useState } from "react";
import { recogniseKeepingUrl } from "@/shell/recognise";
import { Tag } from "@/ui/badge";
import { Button } from "@/ui/button";
import { SearchField } from "@/ui/field";
import { words } from "./words";

export function LookupForm({ text }: { text: string }) {
  const navigate = useNavigate();
  const [input, setInput] = useState(text);
  const found = recogniseKeepingUrl(input);
  const find = (event: FormEvent) => {
    event.preventDefault();
    const id = input.trim();
    // Change IDs and request IDs open their own pages. Everything else is looked up here.
    if (found?.to === "/purges" || found?.to === "/audit") {
      void navigate({ to: found.to, search: found.search });
    } else void navigate({ to: "/explorer", search: (all) => ({ ...all, id: id || undefined }) });
  };
  return (
    <form onSubmit={find} className="flex flex-wrap items-center gap-x-3 gap-y-1.5">
      <div className="flex min-w-0 flex-[0_1_560px] gap-2 max-sm:flex-1">
        <div className="relative min-w-0 flex-1">
          <SearchField
            aria-label={words.lookupLabel}
            placeholder={words.lookupHint}
            value={input}
            onChange={(event) => setInput(event.target.value)}
            autoComplete="off"
            spellCheck={false}
            className="[&_input:not(:placeholder-shown)]:pr-24 [&_input:not(:placeholder-shown)]:font-mono"
          />
          {found && (
            <span className="pointer-events-none absolute top-1.5 right-7 bg-card pl-1 max-sm:top-2">
              <Tag>{found.kind}</Tag>
            </span>
          )}
        </div>
        <Button type="submit">{words.lookupAction}</Button>
      </div>
      <span className="text-xs text-muted-foreground">{words.lookupHelp}</span>
    </form>
  );
}
