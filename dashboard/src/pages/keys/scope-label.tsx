/** An identifier such as `cache:purge`, with its description below. */

import { UntrustedText } from "@/ui/untrusted-text";

export function ScopeLabel({ name, children }: { name: string; children: string | undefined }) {
  return (
    <>
      <UntrustedText text={name} className="font-mono text-xs" />{" "}
      <small className="block text-xs text-muted-foreground">{children}</small>
    </>
  );
}
