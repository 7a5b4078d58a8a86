/** Why something was not done, as the control plane says it, and the id by which its logs have the request. */

import { ApiError } from "@wcdn/client";
import { translated } from "@/format/words";
import { Id } from "./copy";
import { Notice } from "./notice";

interface Props {
  error: Error;
  /** What did not happen: "Nothing was purged". */
  title?: string;
}

const words = translated({ en: { request: "Request ID" } });

export function Refused({ error, title }: Props) {
  const fields = error instanceof ApiError ? error.fields : [];
  return (
    <Notice tone="bad">
      <p className="break-words">
        {title && <b>{title}:</b>} {error.message}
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
      <RequestId of={error} />
    </Notice>
  );
}

/** Nothing, where nobody answered: then no log has it. */
export function RequestId({ of: error }: { of: Error }) {
  if (!(error instanceof ApiError) || !error.requestId) return null;
  return (
    <p className="mt-1 text-xs">
      {words.request} <Id of={error.requestId} />
    </p>
  );
}
