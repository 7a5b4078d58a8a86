/** What can go wrong with a call. */

import type { FieldProblem, File, ProblemDocument } from "./generated/schemas.js";

/** The control plane answered that it cannot be done. */
export class ApiError extends Error {
  override readonly name = "ApiError";

  constructor(
    /** Stable, such as "SCOPE_MISSING"; `/docs/errors` explains each. */
    readonly code: string,
    /** Of HTTP. */
    readonly status: number,
    /** What is wrong, and the remedy. */
    message: string,
    /** By which the request is found in logs. */
    readonly requestId: string,
    readonly fields: readonly FieldProblem[],
    /** Seconds until it makes sense to ask again. */
    readonly retryAfter: number | undefined,
  ) {
    super(message);
  }

  /** What a response says that is not as it should be. */
  static async of(response: Response): Promise<ApiError> {
    const { headers, status, statusText } = response;
    const problem = await response.json().catch(() => undefined);
    const { error, detail } = (problem ?? {}) as Partial<ProblemDocument>;
    return new ApiError(
      error?.code ?? `HTTP_${status}`,
      status,
      detail ?? error?.message ?? `${status} ${statusText}`.trim(),
      error?.requestId ?? headers.get("x-request-id") ?? "",
      error?.fields ?? [],
      Number.parseInt(headers.get("retry-after") ?? "", 10) || undefined,
    );
  }
}

/** Nobody answered: whether anything was done is not known. */
export class Unreachable extends Error {
  override readonly name = "Unreachable";

  constructor(cause: unknown) {
    super("the control plane does not answer", { cause });
  }
}

/** The file was uploaded, but Walrus does not store it. */
export class UploadFailed extends Error {
  override readonly name = "UploadFailed";

  constructor(readonly file: File) {
    super(
      `${file.vault}/${file.name} has ${file.status}${file.problem ? `: ${file.problem}` : ""}`,
    );
  }
}

/** The file is not served yet. The control plane keeps trying, so do not upload it again. */
export class WaitTimeout extends Error {
  override readonly name = "WaitTimeout";

  constructor(
    readonly file: File,
    cause?: unknown,
  ) {
    const state = `${file.status}${file.problem ? `: ${file.problem}` : ""}`;
    super(
      `${file.vault}/${file.name} is not served yet (${state}); call waitForFile to wait longer`,
      {
        cause,
      },
    );
  }
}
