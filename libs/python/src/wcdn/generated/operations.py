"""Every call of the API.

Written by generate.py from docs/openapi.json: change that, and run it.
"""

from collections.abc import Generator
from typing import BinaryIO, Literal, overload

from ..calls import Calls, quoted
from ..forms import Form
from ..messages import Message
from ..pages import Pages
from . import schemas as api


class Operations(Calls):
    """A method for each call, called as the API calls it."""

    def list_channels(self) -> Pages[api.AlertChannel]:
        """Where alerts go

        Needs the scope `analytics:read`.
        """
        return self._list("GET", "/alert-channels")

    def set_channel(self, body: api.AlertChannel) -> api.AlertChannel:
        """Have alerts go somewhere

        It replaces the channel of its name. What is secret of it is never shown again.

        Needs the scope `nodes:admin`.
        """
        answer: api.AlertChannel = self._call("POST", "/alert-channels", body=body)
        return answer

    def delete_channel(self, id: str) -> None:
        """Have alerts no longer go there

        Needs the scope `nodes:admin`.

        - `id`: its name
        """
        self._call("DELETE", f"/alert-channels/{quoted(id)}")

    def test_channel(self, id: str) -> api.TriedChannel:
        """Try a channel

        Sends a word by it now, and says what came back.

        Needs the scope `nodes:admin`.

        - `id`: its name
        """
        answer: api.TriedChannel = self._call("POST", f"/alert-channels/{quoted(id)}/test")
        return answer

    def list_rules(self) -> api.AlertRules:
        """When something is wrong

        Every rule, and all figures that rules may be on.

        Needs the scope `analytics:read`.
        """
        answer: api.AlertRules = self._call("GET", "/alert-rules")
        return answer

    def set_rule(self, body: api.AlertRule) -> api.AlertRule:
        """Make a rule

        It replaces the one of its name.

        Needs the scope `nodes:admin`.
        """
        answer: api.AlertRule = self._call("POST", "/alert-rules", body=body)
        return answer

    def delete_rule(self, id: str) -> None:
        """Forget a rule

        One that came with the program is then as it came.

        Needs the scope `nodes:admin`.

        - `id`: its name
        """
        self._call("DELETE", f"/alert-rules/{quoted(id)}")

    def list_alerts(
        self,
        *,
        cursor: str | None = None,
        limit: int | None = None,
        ended: bool | None = None,
    ) -> Pages[api.Alert]:
        """What is wrong, and what was

        The latest first.

        Needs the scope `analytics:read`.

        - `cursor`: `next` of the page before.
        - `limit`: Items of a page: 100 if it is left out, 1,000 at most.
        - `ended`: Also those that have ended.
        """
        return self._list(
            "GET",
            "/alerts",
            query={"cursor": cursor, "limit": limit, "ended": ended},
        )

    def watch_traffic(self) -> Generator[Message, None, None]:
        """What edges do just now (server-sent events)

        An event "second" each second. The stream ends as `/live` does.

        Needs the scope `analytics:read`.
        """
        return self._listen("GET", "/analytics/live")

    def get_daily_report(self, *, day: str | None = None) -> api.DailyReport:
        """A day in a few words

        Needs the scope `analytics:read`.

        - `day`: In UTC; yesterday if it is left out.
        """
        answer: api.DailyReport = self._call("GET", "/analytics/report", query={"day": day})
        return answer

    @overload
    def list_top(
        self,
        *,
        kind: Literal["content", "name", "vault", "key", "region", "node", "referrer", "country", "status"],
        from_: str | None = None,
        until: str | None = None,
        region: str | None = None,
        vault: str | None = None,
        by: Literal["requests", "bytes"] | None = None,
        limit: int | None = None,
        format: Literal["json"] | None = None,
    ) -> Pages[api.Top]: ...

    @overload
    def list_top(
        self,
        *,
        kind: Literal["content", "name", "vault", "key", "region", "node", "referrer", "country", "status"],
        from_: str | None = None,
        until: str | None = None,
        region: str | None = None,
        vault: str | None = None,
        by: Literal["requests", "bytes"] | None = None,
        limit: int | None = None,
        format: Literal["csv"],
    ) -> BinaryIO: ...

    def list_top(
        self,
        *,
        kind: Literal["content", "name", "vault", "key", "region", "node", "referrer", "country", "status"],
        from_: str | None = None,
        until: str | None = None,
        region: str | None = None,
        vault: str | None = None,
        by: Literal["requests", "bytes"] | None = None,
        limit: int | None = None,
        format: Literal["json", "csv"] | None = None,
    ) -> Pages[api.Top] | BinaryIO:
        """What was asked for most

        Needs the scope `analytics:read`.

        - `kind`: "content"; "name" for files that were asked for by theirs; "vault", "key", "region", "node"; or, from a sample of requests,
        "referrer", "country", "status".
        - `from_`: From then on; a day before `until` if it is left out.
        - `until`: Before then; now if it is left out.
        - `vault`: Its id or its name.
        - `by`: "requests" or "bytes".
        - `limit`: 20 if it is left out, 1,000 at most.
        - `format`: "json" or "csv".
        """
        if format not in (None, "json"):
            return self._open(
                "GET",
                "/analytics/top",
                query={"kind": kind, "from": from_, "until": until, "region": region, "vault": vault, "by": by, "limit": limit, "format": format},
            )
        return self._list(
            "GET",
            "/analytics/top",
            query={"kind": kind, "from": from_, "until": until, "region": region, "vault": vault, "by": by, "limit": limit, "format": format},
        )

    @overload
    def get_traffic(
        self,
        *,
        from_: str | None = None,
        until: str | None = None,
        step: Literal["1m", "1h", "1d"] | None = None,
        region: str | None = None,
        node: str | None = None,
        vault: str | None = None,
        content: str | None = None,
        key: str | None = None,
        format: Literal["json"] | None = None,
    ) -> api.Traffic: ...

    @overload
    def get_traffic(
        self,
        *,
        from_: str | None = None,
        until: str | None = None,
        step: Literal["1m", "1h", "1d"] | None = None,
        region: str | None = None,
        node: str | None = None,
        vault: str | None = None,
        content: str | None = None,
        key: str | None = None,
        format: Literal["csv"],
    ) -> BinaryIO: ...

    def get_traffic(
        self,
        *,
        from_: str | None = None,
        until: str | None = None,
        step: Literal["1m", "1h", "1d"] | None = None,
        region: str | None = None,
        node: str | None = None,
        vault: str | None = None,
        content: str | None = None,
        key: str | None = None,
        format: Literal["json", "csv"] | None = None,
    ) -> api.Traffic | BinaryIO:
        """Requests, hits, bytes and times

        In steps of time, and together. What edges have not told yet is missing: see `completeUntil`.

        Needs the scope `analytics:read`.

        - `from_`: From then on; a day before `until` if it is left out.
        - `until`: Before then; now if it is left out.
        - `step`: Between two points: "1m", "1h" or "1d"; as a chart needs it if it is left out.
        - `vault`: Its id or its name.
        - `content`: That of a blob, or of a file of a quilt.
        - `key`: The id or the name of an API key.
        - `format`: "json", or "csv" for a table of the points.
        """
        if format not in (None, "json"):
            return self._open(
                "GET",
                "/analytics/traffic",
                query={"from": from_, "until": until, "step": step, "region": region, "node": node, "vault": vault, "content": content, "key": key, "format": format},
            )
        answer: api.Traffic = self._call(
            "GET",
            "/analytics/traffic",
            query={"from": from_, "until": until, "step": step, "region": region, "node": node, "vault": vault, "content": content, "key": key, "format": format},
        )
        return answer

    @overload
    def get_usage(
        self,
        *,
        month: str | None = None,
        owner: str | None = None,
        format: Literal["json"] | None = None,
    ) -> api.MonthlyUsage: ...

    @overload
    def get_usage(
        self,
        *,
        month: str | None = None,
        owner: str | None = None,
        format: Literal["csv"],
    ) -> BinaryIO: ...

    def get_usage(
        self,
        *,
        month: str | None = None,
        owner: str | None = None,
        format: Literal["json", "csv"] | None = None,
    ) -> api.MonthlyUsage | BinaryIO:
        """What each vault took in a month

        Exact, once `completeUntil` is beyond the end of the month: invoices may rest on it.

        Needs the scope `analytics:read`.

        - `month`: Such as "2026-12"; the present one if it is left out.
        - `owner`: Of this owner alone.
        - `format`: "json" or "csv".
        """
        if format not in (None, "json"):
            return self._open(
                "GET",
                "/analytics/usage",
                query={"month": month, "owner": owner, "format": format},
            )
        answer: api.MonthlyUsage = self._call(
            "GET",
            "/analytics/usage",
            query={"month": month, "owner": owner, "format": format},
        )
        return answer

    def list_audit(
        self,
        *,
        cursor: str | None = None,
        limit: int | None = None,
        from_: str | None = None,
        until: str | None = None,
        class_: str | None = None,
        action: str | None = None,
        outcome: str | None = None,
        key: str | None = None,
        target: str | None = None,
        request_id: str | None = None,
    ) -> Pages[api.AuditEntry]:
        """Who did what, the latest first

        Needs the scope `audit:read`.

        - `cursor`: `next` of the page before.
        - `limit`: Items of a page: 100 if it is left out, 1,000 at most.
        - `from_`: From then on.
        - `until`: Before then.
        - `class_`: "authentication", "operation" or "system".
        - `action`: Such as "purge"; with a dot at the end, all that begin so: "key.".
        - `outcome`: "done", "refused" or "failed".
        - `key`: The id or the name of a key.
        - `target`: Of a change, a key, a node.
        """
        return self._list(
            "GET",
            "/audit",
            query={"cursor": cursor, "limit": limit, "from": from_, "until": until, "class": class_, "action": action, "outcome": outcome, "key": key, "target": target, "requestId": request_id},
        )

    def export_audit(
        self,
        *,
        format: Literal["jsonl", "csv"] | None = None,
        from_: str | None = None,
        until: str | None = None,
        class_: str | None = None,
        action: str | None = None,
        outcome: str | None = None,
        key: str | None = None,
        target: str | None = None,
        request_id: str | None = None,
    ) -> BinaryIO:
        """Who did what, as a file

        The oldest entry first. As JSON Lines and without a filter it ends with the signed head of the chain, and
        `wcdn audit verify` checks it.

        Needs the scope `audit:read`.

        - `format`: "jsonl" or "csv".
        - `from_`: From then on.
        - `until`: Before then.
        - `class_`: "authentication", "operation" or "system".
        - `action`: Such as "purge"; with a dot at the end, all that begin so: "key.".
        - `outcome`: "done", "refused" or "failed".
        - `key`: The id or the name of a key.
        - `target`: Of a change, a key, a node.
        """
        return self._open(
            "GET",
            "/audit/export",
            query={"format": format, "from": from_, "until": until, "class": class_, "action": action, "outcome": outcome, "key": key, "target": target, "requestId": request_id},
        )

    def barrier(self) -> api.Changed:
        """Prove that every node hears

        Writes an event that changes nothing; its receipt names every node that has heard.

        Needs the scope `nodes:admin`.
        """
        answer: api.Changed = self._call("POST", "/barrier")
        return answer

    def get_blob(self, id: str) -> api.Blob:
        """What is known of a blob

        Needs the scope `cache:read`.

        - `id`: a blob ID, a quilt patch ID, an IPFS CID, or a percent-encoded URL, including a named or signed URL
        """
        answer: api.Blob = self._call("GET", f"/blobs/{quoted(id)}")
        return answer

    def explain(self, id: str) -> api.Explanation:
        """What every live node holds of a blob, and why

        Needs the scope `cache:read`.

        - `id`: a blob ID, a quilt patch ID, an IPFS CID, or a percent-encoded URL, including a named or signed URL
        """
        answer: api.Explanation = self._call("GET", f"/blobs/{quoted(id)}/explain")
        return answer

    def list_blocks(
        self,
        *,
        cursor: str | None = None,
        limit: int | None = None,
    ) -> Pages[api.Block]:
        """What is withheld

        Needs the scope `blocks:read`.

        - `cursor`: `next` of the page before.
        - `limit`: Items of a page: 100 if it is left out, 1,000 at most.
        """
        return self._list("GET", "/blocks", query={"cursor": cursor, "limit": limit})

    def import_blocks(
        self,
        body: api.Denylist,
        *,
        reason: str | None = None,
        dry_run: bool | None = None,
        lenient: bool | None = None,
    ) -> api.Imported:
        """Withhold what a list names

        A plain list, one id or CID a line, or a compact denylist (IPIP-383). What follows an id on its line is why. Ids
        that are withheld already stay as they are: the same list once more changes nothing. Answered with 202 if
        anything was changed, one change for each 10,000 ids; with 200 if there was nothing to.

        Needs the scope `blocks:write`.

        - `reason`: For ids of which the list says nothing.
        - `dry_run`: Only tell what would be done.
        - `lenient`: Leave damaged lines out. Without it one of them refuses the list, and nothing is done.
        """
        answer: api.Imported = self._call(
            "POST",
            "/blocks/import",
            query={"reason": reason, "dryRun": dry_run, "lenient": lenient},
            body=body,
        )
        return answer

    def unblock(self, id: str, *, idempotency_key: str | None = None) -> api.Changed:
        """Withhold an id no longer

        Needs the scope `blocks:write`.

        - `id`: a blob ID, a quilt patch ID, an IPFS CID, or a percent-encoded URL, including a named or signed URL
        - `idempotency_key`: the same request under the same key is one change
        """
        answer: api.Changed = self._call(
            "DELETE",
            f"/blocks/{quoted(id)}",
            headers={"Idempotency-Key": idempotency_key},
        )
        return answer

    def block(
        self,
        id: str,
        body: api.NewBlock | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> api.Changed:
        """Withhold an id on every edge

        It is answered with 451 from then on, and running responses are cut.

        Needs the scope `blocks:write`.

        - `id`: a blob ID, a quilt patch ID, an IPFS CID, or a percent-encoded URL, including a named or signed URL
        - `idempotency_key`: the same request under the same key is one change
        """
        answer: api.Changed = self._call(
            "PUT",
            f"/blocks/{quoted(id)}",
            headers={"Idempotency-Key": idempotency_key},
            body=body,
        )
        return answer

    def purge_one(
        self,
        id: str,
        *,
        force: bool | None = None,
        idempotency_key: str | None = None,
    ) -> api.Purged:
        """Remove one blob from every edge

        Needs the scope `cache:purge`.

        - `id`: a blob ID, a quilt patch ID, an IPFS CID, or a percent-encoded URL, including a named or signed URL
        - `force`: Also if it is pinned.
        - `idempotency_key`: the same request under the same key is one change
        """
        answer: api.Purged = self._call(
            "DELETE",
            f"/cache/{quoted(id)}",
            query={"force": force},
            headers={"Idempotency-Key": idempotency_key},
        )
        return answer

    def get_receipt(self, id: str, *, wait: str | None = None) -> api.Receipt:
        """Which node has applied a change

        Of any kind: a purge, a block, a pin, other origins, a key.

        Needs the scope `cache:read` or `cache:purge` or `blocks:write` or `pins:write` or `origins:write` or `files:write` or `keys:admin` or `nodes:admin`.

        - `id`: of the change
        - `wait`: Until it is settled, at most so long, such as `2s`; 25 s at most, and a second less than
        `limits.call_timeout`.
        """
        answer: api.Receipt = self._call("GET", f"/changes/{quoted(id)}", query={"wait": wait})
        return answer

    def send_event(self, body: api.NewEvent) -> api.SentEvent:
        """Tell webhooks of something of your own

        Needs the scope `hooks:admin`.
        """
        answer: api.SentEvent = self._call("POST", "/custom-events", body=body)
        return answer

    def resend_delivery(self, id: str) -> api.Delivery:
        """Send a message again

        Under the same id, so that whoever got it knows it again. It is sent in a moment: see what came of it in the list.

        Needs the scope `hooks:admin`.

        - `id`: the id of the delivery
        """
        answer: api.Delivery = self._call("POST", f"/deliveries/{quoted(id)}/resend")
        return answer

    def diagnose(self, body: api.DiagnoseRequest | None = None) -> api.Diagnosis:
        """Check the deployment

        Tests nodes, aggregators, storage nodes, publishers, public URLs, clocks and certificates, within 25 seconds.
        It changes nothing and spends no money. The status is 200 even when checks fail.

        Needs the scope `nodes:admin`.
        """
        answer: api.Diagnosis = self._call("POST", "/doctor", body=body)
        return answer

    def list_events(
        self,
        *,
        after: str | None = None,
        cursor: str | None = None,
        limit: int | None = None,
    ) -> Pages[api.LogEvent]:
        """Events of the log

        Needs the scope `events:read`.

        - `after`: Those after this position, `epoch:seq`; the oldest that there are if it is left out.
        - `cursor`: `next` of the page before.
        - `limit`: Items of a page: 100 if it is left out, 1,000 at most.
        """
        return self._list(
            "GET",
            "/events",
            query={"after": after, "cursor": cursor, "limit": limit},
        )

    def list_files(
        self,
        *,
        cursor: str | None = None,
        limit: int | None = None,
        vault: str | None = None,
        prefix: str | None = None,
        q: str | None = None,
        tag: str | None = None,
        blob_id: str | None = None,
        trashed: bool | None = None,
    ) -> Pages[api.File]:
        """Files

        In the order of vaults and names.

        Needs the scope `files:read`.

        - `cursor`: `next` of the page before.
        - `limit`: Items of a page: 100 if it is left out, 1,000 at most.
        - `vault`: The id or the name of a vault; all that the key may touch if it is left out.
        - `prefix`: What names begin with.
        - `q`: What names have in them, in upper or lower case.
        - `blob_id`: What one of their versions is: the id of a blob or of a quilt's file. That of a quilt finds all that are in it.
        - `trashed`: Those in the trash instead.
        """
        return self._list(
            "GET",
            "/files",
            query={"cursor": cursor, "limit": limit, "vault": vault, "prefix": prefix, "q": q, "tag": tag, "blobId": blob_id, "trashed": trashed},
        )

    def upload_files(self, body: Form, *, wait: str | None = None) -> api.UploadedFiles:
        """Store files

        A name that is there already gets a new version. Each file is on the disk of the control plane when this is
        answered, and has the id that it will have on Walrus for ever. If one of several is refused, those before it are
        stored all the same.

        Needs the scope `files:upload`.

        - `wait`: Wait up to this long after the last byte, until the URLs of all files work on every edge or a file fails. Longer durations
        are reduced to 25 s, and to one second less than `limits.call_timeout`. The response is 201 in every case.
        """
        answer: api.UploadedFiles = self._call("POST", "/files", query={"wait": wait}, body=body)
        return answer

    def delete_files(self, body: api.FileList) -> api.DeletedFiles:
        """Delete files with all their versions, for good

        Answered with 202 if any was deleted, and with 200 if there was none of them.

        Needs the scope `files:write`.
        """
        answer: api.DeletedFiles = self._call("POST", "/files/delete", body=body)
        return answer

    def restore_files(self, body: api.FileList) -> api.FileResults:
        """Take files out of the trash, each if it can be

        Needs the scope `files:write`.
        """
        answer: api.FileResults = self._call("POST", "/files/restore", body=body)
        return answer

    def trash_files(self, body: api.FileList) -> api.FileResults:
        """Put files into the trash, each if it can be

        Needs the scope `files:write`.
        """
        answer: api.FileResults = self._call("POST", "/files/trash", body=body)
        return answer

    def delete_file(self, id: str, *, if_match: str | None = None) -> api.Purged:
        """Delete a file with all its versions, for good

        What nothing else refers to is removed from every edge; the receipt tells which node has done so.

        Needs the scope `files:write`.

        - `id`: its id, or vault/name with %2F for each slash
        - `if_match`: the ETag of what is deleted, several, or *
        """
        answer: api.Purged = self._call(
            "DELETE",
            f"/files/{quoted(id)}",
            headers={"If-Match": if_match},
        )
        return answer

    def get_file(self, id: str, *, wait: str | None = None) -> api.File:
        """One file, with where it is served from

        Needs the scope `files:read`.

        - `id`: its id, or vault/name with %2F for each slash
        - `wait`: Until it is settled, at most so long, such as `2s`; 25 s at most, and a second less than
        `limits.call_timeout`.
        """
        answer: api.File = self._call("GET", f"/files/{quoted(id)}", query={"wait": wait})
        return answer

    def update_file(self, id: str, body: api.FilePatch, *, if_match: str) -> api.ChangedFile:
        """Change a file's name, vault, tags or metadata

        Fields that are left out stay as they are (RFC 7396). The receipt of `change` tells which edge knows the new name.

        Needs the scope `files:write`.

        - `id`: its id, or vault/name with %2F for each slash
        - `if_match`: the ETag of what is changed, several, or *
        """
        answer: api.ChangedFile = self._call(
            "PATCH",
            f"/files/{quoted(id)}",
            headers={"If-Match": if_match},
            body=body,
        )
        return answer

    def use_version(self, id: str, body: api.VersionChoice) -> api.ChangedFile:
        """Make a version the one that the file is

        Needs the scope `files:write`.

        - `id`: its id, or vault/name with %2F for each slash
        """
        answer: api.ChangedFile = self._call("PUT", f"/files/{quoted(id)}/current", body=body)
        return answer

    def restore_file(self, id: str) -> api.ChangedFile:
        """Take a file out of the trash

        Needs the scope `files:write`.

        - `id`: its id
        """
        answer: api.ChangedFile = self._call("POST", f"/files/{quoted(id)}/restore")
        return answer

    def retry_file(self, id: str) -> api.File:
        """Retry a failed upload

        Queues every failed version of the file again, from the bytes that the control plane has retained. Storing them costs as usual.

        Needs the scope `files:write`.

        - `id`: the file's ID, or vault/name with %2F for each slash
        """
        answer: api.File = self._call("POST", f"/files/{quoted(id)}/retry")
        return answer

    def trash_file(self, id: str) -> api.ChangedFile:
        """Put a file into the trash

        It can be restored until it is deleted: after 30 days it is.

        Needs the scope `files:write`.

        - `id`: its id, or vault/name with %2F for each slash
        """
        answer: api.ChangedFile = self._call("POST", f"/files/{quoted(id)}/trash")
        return answer

    def list_versions(
        self,
        id: str,
        *,
        cursor: str | None = None,
        limit: int | None = None,
    ) -> Pages[api.Version]:
        """What a file was, the latest first

        Needs the scope `files:read`.

        - `id`: its id, or vault/name with %2F for each slash
        - `cursor`: `next` of the page before.
        - `limit`: Items of a page: 100 if it is left out, 1,000 at most.
        """
        return self._list(
            "GET",
            f"/files/{quoted(id)}/versions",
            query={"cursor": cursor, "limit": limit},
        )

    def health(self) -> api.Health:
        """Whether the control plane serves

        For everybody, without a key, as often as they like.
        """
        answer: api.Health = self._call("GET", "/health")
        return answer

    def list_hooks(self) -> Pages[api.Hook]:
        """Every hook

        Needs the scope `hooks:admin`.
        """
        return self._list("GET", "/hooks")

    def create_hook(self, body: api.NewHook) -> api.MadeHook:
        """Make a hook

        Whoever knows its path and its secret may purge, and nothing else: `POST` there what `/invalidate` takes,
        signed as Standard Webhooks have it. Both are in the answer, and nowhere else.

        Needs the scope `hooks:admin`.
        """
        answer: api.MadeHook = self._call("POST", "/hooks", body=body)
        return answer

    def delete_hook(self, id: str) -> None:
        """End a hook

        Needs the scope `hooks:admin`.

        - `id`: its id or its name
        """
        self._call("DELETE", f"/hooks/{quoted(id)}")

    def list_imports(self) -> Pages[api.Import]:
        """Imports of accounts

        The latest of each account, the one first that began last.

        Needs the scope `files:read`.
        """
        return self._list("GET", "/imports")

    def begin_import(self, body: api.NewImport) -> api.Import:
        """Import an account

        Its vaults, folders and files come over in the background. If an import of the account is under way, it is that one. What came
        before comes no second time.

        Needs the scope `files:write`.
        """
        answer: api.Import = self._call("POST", "/imports", body=body)
        return answer

    def import_files(self, body: api.LinkList) -> api.ListedResults:
        """Add files that Walrus has

        None of their bytes is moved. A name that is there gets another version.

        Needs the scope `files:write`.
        """
        answer: api.ListedResults = self._call("POST", "/imports/files", body=body)
        return answer

    def stop_import(self, id: str) -> api.Import:
        """Stop an import

        What came stays. Another import goes on where this one was.

        Needs the scope `files:write`.

        - `id`: the id of the import
        """
        answer: api.Import = self._call("DELETE", f"/imports/{quoted(id)}")
        return answer

    def get_import(self, id: str) -> api.Import:
        """How far an import is

        Needs the scope `files:read`.

        - `id`: the id of the import
        """
        answer: api.Import = self._call("GET", f"/imports/{quoted(id)}")
        return answer

    def list_import_files(
        self,
        id: str,
        *,
        cursor: str | None = None,
        limit: int | None = None,
        result: str | None = None,
    ) -> Pages[api.ImportFile]:
        """What becomes of each file of an account

        Needs the scope `files:read`.

        - `id`: the id of the import
        - `cursor`: `next` of the page before.
        - `limit`: Items of a page: 100 if it is left out, 1,000 at most.
        - `result`: Only those that are "left", "linked", "copied", "known" or "failed".
        """
        return self._list(
            "GET",
            f"/imports/{quoted(id)}/files",
            query={"cursor": cursor, "limit": limit, "result": result},
        )

    def purge(self, body: api.Invalidation, *, idempotency_key: str | None = None) -> api.Purged:
        """Remove bytes from every edge

        Answered once it is in the log; the purge's receipt tells which node has applied it. A purge of many files that takes
        longer than 20 seconds returns `running: true` and continues in the background.

        Needs the scope `cache:purge`.

        - `idempotency_key`: the same request under the same key is one change
        """
        answer: api.Purged = self._call(
            "POST",
            "/invalidate",
            headers={"Idempotency-Key": idempotency_key},
            body=body,
        )
        return answer

    def accept_invitation(self, id: str, body: api.Acceptance | None = None) -> api.Joined:
        """Accept an invitation

        To accept the same again changes nothing.

        Needs the scope `files:read`.

        - `id`: its code
        """
        answer: api.Joined = self._call("POST", f"/invitations/{quoted(id)}", body=body)
        return answer

    def list_keys(
        self,
        *,
        cursor: str | None = None,
        limit: int | None = None,
        ended: bool | None = None,
    ) -> Pages[api.Key]:
        """Every key

        Needs the scope `keys:admin`.

        - `cursor`: `next` of the page before.
        - `limit`: Items of a page: 100 if it is left out, 1,000 at most.
        - `ended`: Also those that are revoked or have expired.
        """
        return self._list("GET", "/keys", query={"cursor": cursor, "limit": limit, "ended": ended})

    def create_key(self, body: api.NewKey) -> api.MadeKey:
        """Make a key

        Its text is in the answer, and nowhere else.

        Needs the scope `keys:admin`.
        """
        answer: api.MadeKey = self._call("POST", "/keys", body=body)
        return answer

    def revoke_key(
        self,
        id: str,
        *,
        reason: str | None = None,
        if_match: str | None = None,
    ) -> api.Revoked:
        """End a key, everywhere and for good

        Its hooks end with it. Keys that it made go on, and so do alert channels that lead where it said; both are named.

        Needs the scope `keys:admin`.

        - `id`: its id or its name
        - `reason`: For people who read the audit log.
        - `if_match`: the ETag of what is changed, several, or *
        """
        answer: api.Revoked = self._call(
            "DELETE",
            f"/keys/{quoted(id)}",
            query={"reason": reason},
            headers={"If-Match": if_match},
        )
        return answer

    def get_key(self, id: str, *, if_none_match: str | None = None) -> api.Key:
        """One key

        Needs the scope `keys:admin`.

        - `id`: its id or its name
        - `if_none_match`: the ETag of what is known already
        """
        answer: api.Key = self._call(
            "GET",
            f"/keys/{quoted(id)}",
            headers={"If-None-Match": if_none_match},
        )
        return answer

    def update_key(self, id: str, body: api.KeyPatch, *, if_match: str) -> api.Key:
        """Change what a key may do

        Fields that are left out stay as they are (RFC 7396).

        Needs the scope `keys:admin`.

        - `id`: its id or its name
        - `if_match`: the ETag of what is changed, several, or *
        """
        answer: api.Key = self._call(
            "PATCH",
            f"/keys/{quoted(id)}",
            headers={"If-Match": if_match},
            body=body,
        )
        return answer

    def rotate_key(
        self,
        id: str,
        body: api.Rotation | None = None,
        *,
        if_match: str | None = None,
    ) -> api.MadeKey:
        """Give a key another text

        The one before is good for some time more. The new one is in the answer, and nowhere else.

        Needs the scope `keys:admin`.

        - `id`: its id or its name
        - `if_match`: the ETag of what is changed, several, or *
        """
        answer: api.MadeKey = self._call(
            "POST",
            f"/keys/{quoted(id)}/rotate",
            headers={"If-Match": if_match},
            body=body,
        )
        return answer

    def create_link(self, body: api.NewLink) -> api.Link:
        """Make a link to a file or a folder

        Whoever has it gets what it names from any edge, without a key, until it ends. It is kept nowhere: it ends at its time, or when the
        vault's links are withdrawn. Who may not withdraw them makes links for a day at most, and for no longer than they may read the vault.

        Needs the scope `files:read`.
        """
        answer: api.Link = self._call("POST", "/links", body=body)
        return answer

    def live_events(
        self,
        *,
        after: str | None = None,
        last_event_id: str | None = None,
    ) -> Generator[Message, None, None]:
        """Events as they come (server-sent events)

        Each has its position as `id`: whoever connects again with `Last-Event-ID` misses none. The first, "begin",
        has the position that the others follow. The stream ends, with an event "end" that says why, when the control
        plane stops, the key ends, nothing is read, or a new log begins.

        Needs the scope `events:read`.

        - `after`: Events after this position, `epoch:seq`; only those that come if it is left out. `Last-Event-ID` has
        the same meaning, and comes before it.
        - `last_event_id`: the last position that is known
        """
        return self._listen(
            "GET",
            "/live",
            query={"after": after},
            headers={"Last-Event-ID": last_event_id},
        )

    def get_caller(self) -> api.Me:
        """The key that this request carries"""
        answer: api.Me = self._call("GET", "/me")
        return answer

    def list_nodes(self) -> api.Nodes:
        """List nodes

        Includes lost nodes. Omits nodes that stopped cleanly or were forgotten.

        Needs the scope `nodes:read`.
        """
        answer: api.Nodes = self._call("GET", "/nodes")
        return answer

    def forget_node(self, id: str) -> None:
        """Forget a node

        Removes a lost or stopped node from the node list, receipts and alerts, until it connects again.

        Needs the scope `nodes:admin`.

        - `id`: The node's name
        """
        self._call("DELETE", f"/nodes/{quoted(id)}")

    def cordon_node(self, id: str, body: api.CordonReason | None = None) -> api.Node:
        """Have a node take no more viewers

        It is not ready for balancers, and answers those it has.

        Needs the scope `nodes:admin`.

        - `id`: its name
        """
        answer: api.Node = self._call("POST", f"/nodes/{quoted(id)}/cordon", body=body)
        return answer

    def uncordon_node(self, id: str, body: api.CordonReason | None = None) -> api.Node:
        """Have a node take viewers again

        Needs the scope `nodes:admin`.

        - `id`: its name
        """
        answer: api.Node = self._call("POST", f"/nodes/{quoted(id)}/uncordon", body=body)
        return answer

    def get_origins(self, *, if_none_match: str | None = None) -> api.Pool:
        """The origins of every edge

        Needs the scope `origins:read`.

        - `if_none_match`: the ETag of what is known already
        """
        answer: api.Pool = self._call("GET", "/origins", headers={"If-None-Match": if_none_match})
        return answer

    def set_origins(self, body: api.NewPool, *, if_match: str) -> api.SetPool:
        """Replace the origins of every edge

        Needs the scope `origins:write`.

        - `if_match`: the ETag of what is replaced, several, or *
        """
        answer: api.SetPool = self._call(
            "PUT",
            "/origins",
            headers={"If-Match": if_match},
            body=body,
        )
        return answer

    def get_origin_health(
        self,
        *,
        name: str | None = None,
        kind: Literal["aggregator", "publisher"] | None = None,
        healthy: bool | None = None,
        best: int | None = None,
        brief: bool | None = None,
    ) -> api.OriginsHealth:
        """How origins and publishers are doing, and why

        Needs the scope `origins:read`.

        - `name`: Of this name; of all if it is left out.
        - `kind`: "aggregator" or "publisher"; both if it is left out.
        - `healthy`: Only the healthy.
        - `best`: So many, those with the highest score first; 0 for all.
        - `brief`: Without probes, strip, regions and changes.
        """
        answer: api.OriginsHealth = self._call(
            "GET",
            "/origins/health",
            query={"name": name, "kind": kind, "healthy": healthy, "best": best, "brief": brief},
        )
        return answer

    def probe_origins(self, body: api.ProbeRequest | None = None) -> api.Probed:
        """Ask origins now

        Needs the scope `origins:write`.
        """
        answer: api.Probed = self._call("POST", "/origins/probe", body=body)
        return answer

    def refresh_origins(self, body: api.RefreshRequest) -> api.Refreshed:
        """Bring the origins up to date with the list of public operators

        Needs the scope `origins:write`.
        """
        answer: api.Refreshed = self._call("POST", "/origins/refresh", body=body)
        return answer

    def list_pins(
        self,
        *,
        cursor: str | None = None,
        limit: int | None = None,
        state: Literal["", "requested", "filling", "held", "degraded", "over_budget"] | None = None,
    ) -> Pages[api.Pin]:
        """What is pinned, and how far it is

        Needs the scope `pins:read`.

        - `cursor`: `next` of the page before.
        - `limit`: Items of a page: 100 if it is left out, 1,000 at most.
        - `state`: Only those that are "requested", "filling", "held", "degraded" or "over_budget".
        """
        return self._list("GET", "/pins", query={"cursor": cursor, "limit": limit, "state": state})

    def unpin(self, id: str, *, idempotency_key: str | None = None) -> api.Changed:
        """Keep a blob no longer than others

        Needs the scope `pins:write`.

        - `id`: a blob ID, a quilt patch ID, or a percent-encoded URL, including a named or signed URL
        - `idempotency_key`: the same request under the same key is one change
        """
        answer: api.Changed = self._call(
            "DELETE",
            f"/pins/{quoted(id)}",
            headers={"Idempotency-Key": idempotency_key},
        )
        return answer

    def get_pin(self, id: str) -> api.Pin:
        """How far a pin is

        Needs the scope `pins:read`.

        - `id`: a blob ID, a quilt patch ID, or a percent-encoded URL, including a named or signed URL
        """
        answer: api.Pin = self._call("GET", f"/pins/{quoted(id)}")
        return answer

    def pin(
        self,
        id: str,
        body: api.NewPin | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> api.Changed:
        """Keep a blob ready in every region

        Needs the scope `pins:write`.

        - `id`: a blob ID, a quilt patch ID, or a percent-encoded URL, including a named or signed URL
        - `idempotency_key`: the same request under the same key is one change
        """
        answer: api.Changed = self._call(
            "PUT",
            f"/pins/{quoted(id)}",
            headers={"Idempotency-Key": idempotency_key},
            body=body,
        )
        return answer

    def preload(self, body: api.NewPreload) -> api.Preload:
        """Have blobs fetched before anybody asks

        By one node of each region, from which the others get them. Kept by this control plane alone, for an
        hour.

        Needs the scope `cache:preload`.
        """
        answer: api.Preload = self._call("POST", "/preload", body=body)
        return answer

    def get_preload(self, id: str) -> api.Preload:
        """How far a preload is

        Needs the scope `cache:preload` or `cache:read`.

        - `id`: of the preload
        """
        answer: api.Preload = self._call("GET", f"/preload/{quoted(id)}")
        return answer

    def get_purge(self, id: str, *, wait: str | None = None) -> api.Receipt:
        """Which node has applied a purge

        Needs the scope `cache:read` or `cache:purge` or `blocks:write` or `pins:write` or `origins:write` or `files:write` or `keys:admin` or `nodes:admin`.

        - `id`: of the purge
        - `wait`: Until it is settled, at most so long, such as `2s`; 25 s at most, and a second less than
        `limits.call_timeout`.
        """
        answer: api.Receipt = self._call("GET", f"/purges/{quoted(id)}", query={"wait": wait})
        return answer

    def list_reserved_names(
        self,
        *,
        cursor: str | None = None,
        limit: int | None = None,
        owner: str | None = None,
    ) -> Pages[api.ReservedName]:
        """List reserved vault names

        Returns the former names of renamed and deleted vaults, in name order. Requires a key that is not bound to vaults or owners.

        Needs the scope `files:read`.

        - `cursor`: `next` of the previous page.
        - `limit`: Page size: 100 by default, 1,000 at most.
        - `owner`: Only names that are reserved for this owner.
        """
        return self._list(
            "GET",
            "/reserved-names",
            query={"cursor": cursor, "limit": limit, "owner": owner},
        )

    def release_reserved_name(self, id: str) -> None:
        """Release a reserved vault name

        Any owner can then take the name and serve files at its URLs. Requires a key that is not bound to vaults or owners.

        Needs the scope `files:write`.

        - `id`: the reserved name
        """
        self._call("DELETE", f"/reserved-names/{quoted(id)}")

    def sign_in(self) -> api.Me:
        """Sign in

        The dashboard asks so when somebody gives it a key, and the audit log has it as `key.sign_in`. Other calls need the key as ever.
        """
        answer: api.Me = self._call("POST", "/sign-in")
        return answer

    def list_silences(self) -> Pages[api.Silence]:
        """Of what nobody is told

        Needs the scope `analytics:read`.
        """
        return self._list("GET", "/silences")

    def create_silence(self, body: api.NewSilence) -> api.Silence:
        """Tell nobody for a while

        Needs the scope `nodes:admin`.
        """
        answer: api.Silence = self._call("POST", "/silences", body=body)
        return answer

    def delete_silence(self, id: str) -> None:
        """End a silence

        Needs the scope `nodes:admin`.

        - `id`: its id
        """
        self._call("DELETE", f"/silences/{quoted(id)}")

    def get_status(self) -> api.Status:
        """The control plane itself

        Needs the scope `nodes:read`.
        """
        answer: api.Status = self._call("GET", "/status")
        return answer

    def get_upload(self, id: str) -> api.Upload:
        """How far an upload is that comes in parts

        Needs the scope `files:upload`.

        - `id`: the last part of its URL
        """
        answer: api.Upload = self._call("GET", f"/uploads/{quoted(id)}")
        return answer

    def list_vaults(
        self,
        *,
        cursor: str | None = None,
        limit: int | None = None,
        q: str | None = None,
        owner: str | None = None,
        tag: str | None = None,
    ) -> Pages[api.Vault]:
        """Every vault that the key may touch

        In the order of their names.

        Needs the scope `files:read`.

        - `cursor`: `next` of the page before.
        - `limit`: Items of a page: 100 if it is left out, 1,000 at most.
        - `q`: What names have in them, in upper or lower case.
        """
        return self._list(
            "GET",
            "/vaults",
            query={"cursor": cursor, "limit": limit, "q": q, "owner": owner, "tag": tag},
        )

    def create_vault(self, body: api.NewVault) -> api.Vault:
        """Make a vault

        Needs the scope `files:write`.
        """
        answer: api.Vault = self._call("POST", "/vaults", body=body)
        return answer

    def delete_vault(
        self,
        id: str,
        *,
        files: bool | None = None,
        if_match: str | None = None,
    ) -> api.Emptied:
        """Delete a vault

        Answered with 202 if there were files in it, and with 200 if it was empty.

        Needs the scope `files:write`.

        - `id`: its id or its name
        - `files`: Delete them with it, for good. Without it a vault with files stays.
        - `if_match`: the ETag of what is deleted, several, or *
        """
        answer: api.Emptied = self._call(
            "DELETE",
            f"/vaults/{quoted(id)}",
            query={"files": files},
            headers={"If-Match": if_match},
        )
        return answer

    def get_vault(self, id: str) -> api.Vault:
        """One vault

        Needs the scope `files:read`.

        - `id`: its id or its name
        """
        answer: api.Vault = self._call("GET", f"/vaults/{quoted(id)}")
        return answer

    def update_vault(self, id: str, body: api.VaultPatch, *, if_match: str) -> api.ChangedVault:
        """Change a vault

        Fields that are left out stay as they are (RFC 7396). The receipt of `change` tells which edge knows.

        Needs the scope `files:write`.

        - `id`: its id or its name
        - `if_match`: the ETag of what is changed, several, or *
        """
        answer: api.ChangedVault = self._call(
            "PATCH",
            f"/vaults/{quoted(id)}",
            headers={"If-Match": if_match},
            body=body,
        )
        return answer

    def empty_vault(self, id: str) -> api.Emptied:
        """Delete every file of a vault

        For good. Answered with 202 if there were any, and with 200 if there was none.

        Needs the scope `files:write`.

        - `id`: its id or its name
        """
        answer: api.Emptied = self._call("POST", f"/vaults/{quoted(id)}/empty")
        return answer

    def delete_invitation(self, id: str, *, invitation: str | None = None) -> None:
        """Take an invitation back

        Needs the scope `files:write`.

        - `id`: the id or the name of the vault
        - `invitation`: Its id.
        """
        self._call("DELETE", f"/vaults/{quoted(id)}/invitations", query={"invitation": invitation})

    def list_invitations(self, id: str) -> Pages[api.Invitation]:
        """Invitations to a vault that can be accepted

        Needs the scope `files:write`.

        - `id`: the id or the name of the vault
        """
        return self._list("GET", f"/vaults/{quoted(id)}/invitations")

    def create_invitation(self, id: str, body: api.NewInvitation) -> api.MadeInvitation:
        """Invite others to a vault

        A key that accepts the code becomes a member. The code is in the answer, and nowhere else.

        Needs the scope `files:write`.

        - `id`: the id or the name of the vault
        """
        answer: api.MadeInvitation = self._call(
            "POST",
            f"/vaults/{quoted(id)}/invitations",
            body=body,
        )
        return answer

    def rotate_link_key(self, id: str, body: api.LinkRotation | None = None) -> api.RotatedLinks:
        """Withdraw the links of a vault

        Those to come are signed under another key, by another secret. Those that there are end at once, or after a while.

        Needs the scope `files:write`.

        - `id`: the id or the name of the vault
        """
        answer: api.RotatedLinks = self._call(
            "POST",
            f"/vaults/{quoted(id)}/link-key/rotate",
            body=body,
        )
        return answer

    def get_link_secret(self, id: str) -> api.LinkSecret:
        """The secret by which programs sign links of a vault

        Whoever has it makes links to everything in the vault, until these are withdrawn.

        Needs the scope `files:write`.

        - `id`: the id or the name of the vault
        """
        answer: api.LinkSecret = self._call("GET", f"/vaults/{quoted(id)}/link-secret")
        return answer

    def remove_member(self, id: str, *, key: str | None = None) -> None:
        """Share a vault no longer with a key

        It counts at once, and ends invitations that the key made or accepted. What the member has got until then it has; of an encrypted
        vault the keys, too: give that new ones.

        A member of any role can leave by naming its own key, which only requires `files:read`. Removing another key requires `files:write`.

        Needs the scope `files:write` or `files:read`.

        - `id`: the id or the name of the vault
        - `key`: The id or the name of the key.
        """
        self._call("DELETE", f"/vaults/{quoted(id)}/members", query={"key": key})

    def list_members(self, id: str) -> Pages[api.Member]:
        """Whom a vault is shared with

        Needs the scope `files:write`.

        - `id`: the id or the name of the vault
        """
        return self._list("GET", f"/vaults/{quoted(id)}/members")

    def set_member(self, id: str, body: api.NewMember) -> api.Member:
        """Share a vault with a key

        Or change as what, if it is a member already.

        Needs the scope `files:write`.

        - `id`: the id or the name of the vault
        """
        answer: api.Member = self._call("POST", f"/vaults/{quoted(id)}/members", body=body)
        return answer

    def retry_uploads(self, id: str) -> api.RetriedUploads:
        """Retry all failed uploads in a vault

        Files in the trash are skipped. Storing the others costs as usual.

        Needs the scope `files:write`.

        - `id`: the vault's ID or name
        """
        answer: api.RetriedUploads = self._call("POST", f"/vaults/{quoted(id)}/retry")
        return answer

    def list_vault_secrets(self, id: str, *, recipient: str | None = None) -> Pages[api.Secret]:
        """Keys of an encrypted vault

        The latest first: files are encrypted to that one. None, if the vault is not encrypted. A key without `files:read` is told the
        public halves of the latest, and nothing else.

        Needs the scope `files:read` or `files:upload`.

        - `id`: the id or the name of the vault
        - `recipient`: The public key that they are sealed to.
        """
        return self._list("GET", f"/vaults/{quoted(id)}/secrets", query={"recipient": recipient})

    def add_vault_secret(self, id: str, body: api.NewSecret) -> api.Secret:
        """Give an encrypted vault new keys

        Files that are there stay as they are, with the keys that they were encrypted to.

        Needs the scope `files:write`.

        - `id`: the id or the name of the vault
        """
        answer: api.Secret = self._call("POST", f"/vaults/{quoted(id)}/secrets", body=body)
        return answer

    def seal_vault_secrets(self, id: str, body: api.Copies) -> None:
        """Seal keys of a vault to others

        An owner with `files:write` may replace copies that there are. Any other member adds those for its own public key.

        Needs the scope `files:read`.

        - `id`: the id or the name of the vault
        """
        self._call("PUT", f"/vaults/{quoted(id)}/secrets", body=body)

    def list_webhooks(self) -> Pages[api.Webhook]:
        """Every webhook

        Needs the scope `hooks:admin`.
        """
        return self._list("GET", "/webhooks")

    def create_webhook(self, body: api.NewWebhook) -> api.MadeWebhook:
        """Make a webhook

        Events are posted to it, signed as Standard Webhooks have it. Its secret is in the answer, and nowhere else.

        Needs the scope `hooks:admin`.
        """
        answer: api.MadeWebhook = self._call("POST", "/webhooks", body=body)
        return answer

    def delete_webhook(self, id: str) -> None:
        """End a webhook

        Needs the scope `hooks:admin`.

        - `id`: its id or its name
        """
        self._call("DELETE", f"/webhooks/{quoted(id)}")

    def get_webhook(self, id: str) -> api.Webhook:
        """One webhook

        Needs the scope `hooks:admin`.

        - `id`: its id or its name
        """
        answer: api.Webhook = self._call("GET", f"/webhooks/{quoted(id)}")
        return answer

    def update_webhook(self, id: str, body: api.WebhookPatch) -> api.Webhook:
        """Change a webhook

        Fields that are left out stay as they are (RFC 7396). One that was disabled goes on with what waited for it.

        Needs the scope `hooks:admin`.

        - `id`: its id or its name
        """
        answer: api.Webhook = self._call("PATCH", f"/webhooks/{quoted(id)}", body=body)
        return answer

    def list_deliveries(
        self,
        id: str,
        *,
        cursor: str | None = None,
        limit: int | None = None,
        progress: Literal["waiting", "delivered", "failed"] | None = None,
    ) -> Pages[api.Delivery]:
        """What a webhook was sent

        The latest first. It is kept for 30 days.

        Needs the scope `hooks:admin`.

        - `id`: its id or its name
        - `cursor`: `next` of the page before.
        - `limit`: Items of a page: 100 if it is left out, 1,000 at most.
        - `progress`: "waiting", "delivered" or "failed"; all if it is left out.
        """
        return self._list(
            "GET",
            f"/webhooks/{quoted(id)}/deliveries",
            query={"cursor": cursor, "limit": limit, "progress": progress},
        )

    def rotate_webhook_secret(
        self,
        id: str,
        body: api.SecretRotation | None = None,
    ) -> api.WebhookSecret:
        """Give a webhook another secret

        The one before signs, too, for some time more. The new one is in the answer, and nowhere else.

        Needs the scope `hooks:admin`.

        - `id`: its id or its name
        """
        answer: api.WebhookSecret = self._call("POST", f"/webhooks/{quoted(id)}/rotate", body=body)
        return answer

    def test_webhook(self, id: str) -> api.Delivery:
        """Try a webhook

        Sends it an event of the type "test" now, and answers with what came back.

        Needs the scope `hooks:admin`.

        - `id`: its id or its name
        """
        answer: api.Delivery = self._call("POST", f"/webhooks/{quoted(id)}/test")
        return answer
