"""Typed client for the WCDN REST API."""

from .calls import etag
from .client import Client
from .deploys import DeployProgress, DeployResult
from .errors import ApiError, DeployFailed, Unreachable, UploadFailed, WaitTimeout
from .forms import Form, FormFile
from .generated import schemas
from .messages import Message
from .pages import Pages
from .signing import sign_url
from .uploads import Progress

__all__ = [
    "ApiError",
    "Client",
    "DeployFailed",
    "DeployProgress",
    "DeployResult",
    "Form",
    "FormFile",
    "Message",
    "Pages",
    "Progress",
    "Unreachable",
    "UploadFailed",
    "WaitTimeout",
    "etag",
    "schemas",
    "sign_url",
]
