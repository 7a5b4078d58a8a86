/** The expiry filter and the expiry column of file lists. */

import type { File, Vault } from "@wcdn/client";
import { Badge } from "@/ui/badge";
import { Select } from "@/ui/field";
import { FormattedTimestamp } from "@/ui/value";
import { EXPIRY_FILTER_DAYS, useUpdateSearchParams } from "./search";
import { expiresSoon } from "./status";
import { words } from "./words";

export function ExpiryFilter({ value = "" }: { value?: string | undefined }) {
  const updateSearch = useUpdateSearchParams();
  return (
    <Select
      aria-label={words.expiry.filter}
      value={value}
      onChange={({ target }) => updateSearch({ expires: target.value || undefined })}
    >
      <option value="">{words.expiry.any}</option>
      {EXPIRY_FILTER_DAYS.map((days) => (
        <option key={days} value={`${days}d`}>
          {words.expiry.within(days)}
        </option>
      ))}
    </Select>
  );
}

/** Shows when a file's storage ends and whether it is renewed. Warns only if it is not. */
export function FileExpiry({ file, vault }: { file: File; vault: Vault | undefined }) {
  const time = <FormattedTimestamp at={file.endsAt} relative />;
  if (!vault || !file.endsAt || file.trashedAt || file.status !== "certified") return time;
  const { backend } = vault;
  const renew = vault.renew && !file.skipsRenewal;
  if (file.renewalProblem) {
    return (
      <>
        {time}
        <small className="block text-xs whitespace-nowrap text-warn">
          {words.expiry.renewalFailed}
        </small>
      </>
    );
  }
  const renewal = renew ? words.expiry.renews : words.expiry.doesNotRenew;
  return (
    <>
      {!renew && expiresSoon(file) ? <Badge tone="warn">{time}</Badge> : time}
      <small className="block text-xs whitespace-nowrap text-muted-foreground">
        {backend ? words.byBackend(backend) : renewal}
      </small>
    </>
  );
}
