/** The vault form's fields for access and encryption, with the consequences of a change. */

import type { Vault } from "@wcdn/client";
import { Field, Select } from "@/ui/field";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import { Notice } from "@/ui/notice";
import { encryptionRule } from "./encryption";
import { words } from "./words";

const { encryption, exposure } = words;

interface Props {
  /** Undefined for a new vault. */
  vault: Vault | undefined;
  access: string;
  setAccess: (access: string) => void;
  /** Whether new files will have server-side encryption. */
  encrypts: boolean;
  requestEncryption: (isRequested: boolean) => void;
}

export function VaultAccessFields({
  vault,
  access,
  setAccess,
  encrypts,
  requestEncryption,
}: Props) {
  const rule = encryptionRule(vault, access);
  const becomesPublic = access === "public" && vault?.access !== "public";
  const startsEncrypting = vault && vault.files > 0 && encrypts && !vault.serverSideEncryption;
  const hint = vault?.hostedSite ? words.siteIgnoresAccess(vault.hostedSite) : words.accessHint;
  return (
    <>
      <Field
        label={words.access}
        hint={`${hint} ${rule === "automatic" ? encryption.automatic : ""}`}
      >
        {(control) => (
          <Select
            {...control}
            value={access}
            onChange={({ target }) => setAccess(target.value)}
            className="max-w-full"
          >
            {Object.entries(words.accessLevels).map(([value, text]) => (
              <option key={value} value={value}>
                {text}
              </option>
            ))}
          </Select>
        )}
      </Field>
      {becomesPublic && (
        <Notice tone="warn">
          {vault ? exposure.openedVault(vault.files) : exposure.newVault}{" "}
          {!encrypts && rule !== "endToEnd" && exposure.plainText}
        </Notice>
      )}
      {(rule === "optional" || rule === "requested") && (
        <LabeledCheckbox
          checked={encrypts}
          disabled={rule === "requested"}
          onCheckedChange={requestEncryption}
        >
          {encryption.enable}{" "}
          <small className="block text-xs text-muted-foreground">
            {encryption.hint} {encrypts && access === "public" && encryption.publicVault}
          </small>
        </LabeledCheckbox>
      )}
      {startsEncrypting && <Notice>{encryption.existingFiles}</Notice>}
    </>
  );
}
