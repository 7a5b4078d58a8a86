/** Shows a blob by its file name or site URL, or by its ID if it has neither. The ID can always be copied. */

import { selectTranslation } from "@/format/words";
import { CopyableId, CopyButton } from "@/ui/copy";
import { UntrustedText } from "@/ui/untrusted-text";
import { useResourceName, withOthers } from "./resource-name";

const words = selectTranslation({ en: { copyId: "Copy ID" } });

interface Props {
  id: string;
  /** Number of further blobs in the same change. */
  others?: number;
}

export function BlobName({ id, others }: Props) {
  const name = useResourceName(id, others);
  if (!name) {
    return (
      <span>
        <CopyableId value={id} />
        {withOthers("", others)}
      </span>
    );
  }
  return (
    <span className="inline-flex min-w-0 items-center gap-1 align-top">
      <UntrustedText truncate="lines" text={name} />
      <CopyButton text={id} label={words.copyId} />
    </span>
  );
}
