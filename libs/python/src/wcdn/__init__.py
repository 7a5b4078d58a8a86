"""Typed client for the WCDN REST API."""

from .calls import etag
from .client import Client
from .deploys import DeployProgress, DeployResult
from .errors import ApiError, DeployFailed, Unreachable, UploadFailed, WaitTimeout
from .forms import Form, FormFile
from .generated import schemas
from .messages import Message
from .pages import Pages
from .sign_targets import FileLink, FolderLink
from .signing import sign_file_offline, sign_folder_offline
from .uploads import Progress

__all__ = [
    "ApiError",
    "Client",
    "DeployFailed",
    "DeployProgress",
    "DeployResult",
    "FileLink",
    "FolderLink",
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
    "sign_file_offline",
    "sign_folder_offline",
]
