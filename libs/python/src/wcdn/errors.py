"""Exceptions that the client raises."""

import json
from http.client import HTTPResponse

from .generated.schemas import Deploy, FieldProblem, File, Risk


class ApiError(Exception):
    """The control plane returned an error response."""

    def __init__(
        self,
        status: int,
        code: str,
        message: str,
        request_id: str = "",
        fields: tuple[FieldProblem, ...] = (),
        retry_after: int | None = None,
        risks: tuple[Risk, ...] = (),
    ) -> None:
        super().__init__(status, code, message, request_id, fields, retry_after, risks)
        self.status = status
        """HTTP status code."""
        self.code = code
        """Stable error code, such as "SCOPE_MISSING". `/docs/errors` lists all codes."""
        self.message = message
        """Description of the error and how to fix it."""
        self.request_id = request_id
        """Request ID, for finding the request in the server's logs."""
        self.fields = fields
        self.retry_after = retry_after
        """Seconds to wait before retrying, from the Retry-After header."""
        self.risks = risks
        """The risks that stopped a deploy or an upload, if the code is "RISKS_NOT_ACCEPTED"."""

    def __str__(self) -> str:
        suffix = f" (request {self.request_id})" if self.request_id else ""
        return f"{self.code}: {self.message}{suffix}"

    @classmethod
    def from_response(cls, response: HTTPResponse) -> "ApiError":
        """Creates the exception from an error response."""
        try:
            problem = json.loads(response.read())
        except ValueError:
            problem = None
        problem = problem if isinstance(problem, dict) else {}
        # An error response from a proxy may have a different format.
        error = problem.get("error")
        error = error if isinstance(error, dict) else {}
        retry_after = response.headers.get("retry-after", "")
        return cls(
            response.status,
            error.get("code") or f"HTTP_{response.status}",
            problem.get("detail") or f"{response.status} {response.reason}".strip(),
            error.get("requestId") or response.headers.get("x-request-id", ""),
            tuple(error.get("fields") or ()),
            int(retry_after) if retry_after.isdecimal() else None,
            tuple(error.get("risks") or ()),
        )

    of = from_response
    """Deprecated alias of `from_response`."""


class Unreachable(ConnectionError):
    """No response was received. The request may or may not have taken effect."""

    upload: str | None = None
    """ID of the interrupted upload, if any. Pass it to `Client.upload` as `resume`."""

    def __init__(self, cause: object) -> None:
        super().__init__(f"cannot reach the control plane: {cause}")


class UploadFailed(Exception):
    """The file was uploaded, but storing it on Walrus failed or its storage has expired."""

    def __init__(self, file: File) -> None:
        super().__init__(file)
        self.file = file

    def __str__(self) -> str:
        return f"{self.file['vault']}/{self.file['name']} has {describe_status(self.file)}"


class WaitTimeout(TimeoutError):
    """The file is not served yet. The control plane keeps trying, so do not upload it again."""

    def __init__(self, file: File) -> None:
        super().__init__(file)
        self.file = file

    def __str__(self) -> str:
        name, state = f"{self.file['vault']}/{self.file['name']}", describe_status(self.file)
        return f"{name} is not served yet ({state}); call wait_for_file to wait longer"


class DeployFailed(Exception):
    """A deploy was created but not published. The site is unchanged."""

    def __init__(self, deploy: Deploy, reason: str) -> None:
        super().__init__(deploy, reason)
        self.deploy = deploy
        self.reason = reason

    def __str__(self) -> str:
        name = f"deploy {self.deploy['id']} of {self.deploy['site']}"
        return f"{name} was not published: {self.reason}"


def describe_status(file: File) -> str:
    """Returns a file's status, with the reason if there is one."""
    problem = file.get("problem")
    return f"{file['status']}: {problem}" if problem else file["status"]
