/** Shows a failed request's error message, with the request ID for finding it in the logs. */

import { ApiError } from "@wcdn/client";
import { isConflict } from "@/api/snapshot";
import { selectTranslation } from "@/format/words";
import { CopyableId } from "./copy";
import { Notice } from "./notice";

interface Props {
  error: Error;
  /** A summary of what failed, such as "Nothing was purged". */
  title?: string;
}

const words = selectTranslation({
  en: {
    request: "Request ID",
    conflict:
      "Nothing was saved, because these settings changed after you opened the form. Reopen the form to see the current values, then repeat your changes.",
  },
});

export function ErrorNotice({ error, title }: Props) {
  const fields = error instanceof ApiError ? error.fields : [];
  return (
    <Notice tone="bad">
      <p className="break-words">
        {title && <b>{title}:</b>} {isConflict(error) ? words.conflict : error.message}
      </p>
      {fields.length > 1 && (
        <ul className="mt-1 list-disc pl-4">
          {fields.map(({ field, problem }) => (
            <li key={field} className="break-words">
              {field} {problem}
            </li>
          ))}
        </ul>
      )}
      <RequestId error={error} />
    </Notice>
  );
}

/** Shows an error's request ID. Renders nothing if there was no response, because then no log has the request. */
export function RequestId({ error }: { error: Error }) {
  if (!(error instanceof ApiError) || !error.requestId) return null;
  return (
    <p className="mt-1 text-xs">
      {words.request} <CopyableId value={error.requestId} />
    </p>
  );
}
