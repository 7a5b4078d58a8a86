/** Errors that the client throws. */

import type { Deploy, FieldProblem, File, ProblemDocument, Risk } from "./generated/schemas.js";

/** The control plane returned an error response. */
export class ApiError extends Error {
  override readonly name = "ApiError";

  constructor(
    /** Stable error code, such as "SCOPE_MISSING". `/docs/errors` lists all codes. */
    readonly code: string,
    /** HTTP status code. */
    readonly status: number,
    /** Description of the error and how to fix it. */
    message: string,
    /** Request ID, for finding the request in the server's logs. */
    readonly requestId: string,
    /** Validation errors, one per invalid request field. */
    readonly fields: readonly FieldProblem[],
    /** Seconds to wait before retrying, from the Retry-After header. */
    readonly retryAfter: number | undefined,
    /** The risks that stopped a deploy or an upload, if the code is "RISKS_NOT_ACCEPTED". */
    readonly risks: readonly Risk[] = [],
  ) {
    super(message);
  }

  /** Creates the error from an error response. */
  static async fromResponse(response: Response): Promise<ApiError> {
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
      error?.risks ?? [],
    );
  }

  /** @deprecated Use {@link ApiError.fromResponse}. */
  static of(response: Response): Promise<ApiError> {
    return ApiError.fromResponse(response);
  }
}

/** No response was received. The request may or may not have taken effect. */
export class Unreachable extends Error {
  override readonly name = "Unreachable";

  constructor(cause: unknown) {
    super("cannot reach the control plane", { cause });
  }
}

/** The file was uploaded, but storing it on Walrus failed or its storage has expired. */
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

/** A deploy was created but not published. The site is unchanged. */
export class DeployFailed extends Error {
  override readonly name = "DeployFailed";

  constructor(
    readonly deploy: Deploy,
    reason: string,
  ) {
    super(`deploy ${deploy.id} of ${deploy.site} was not published: ${reason}`);
  }
}
