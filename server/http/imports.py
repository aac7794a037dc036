"""Import a file that the console, or another client, sends.

    POST /imports?name=chat.txt      the file as the body, with the Content-Type application/octet-stream

Further parameters are `dryRun=true`, and `timeZone`, `dateOrder`, `encoding`, `from` and `stream`, which mean the same
as the options of `memql import`. The response has an entry for each format in the file:

    {"inputs": [{"name", "format", "summary", "records", "firstRecords": [{"kind", "stream", "time", "author", "text"}],
                 "recorded", "known", "refused", "skipped": {reason: count}, "skippedExamples": {reason: text},
                 "notices": [text], "problems": [{"location", "code", "message", "place", "hint", "option"}]}]}

`option` is the parameter that would solve a problem, or null. This endpoint only reads the file. Its records are
written by ordinary GraphQL operations with the caller's own credentials, so permissions, quotas and the forwarding to
the tenant's node or process apply as they do to any request.
"""

import asyncio
import io
from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import nullcontext
from dataclasses import asdict, dataclass, field, replace
from pathlib import PurePosixPath
from typing import Any, cast, get_args

from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.types import ASGIApp, Scope

from memql.errors import Reason, Refusal
from server.auth.identity import FORBIDDEN, Identity
from server.auth.identity import Scope as Permission
from server.config.settings import Settings
from server.graphql_calls import parse_errors
from server.http.graphql_http import Endpoint
from server.http.inner_requests import post_for_caller
from server.http.request_body import BodyLimitError, RequestBody
from server.http.responses import InvalidRequestError, error_response, json_response, refusal_response
from server.importers.formats import DOCUMENT_FORMATS, FORMATS
from server.importers.inputs import KNOWN_FORMATS, InputFile, open_file
from server.importers.lines import Line, RefusedLine
from server.importers.previews import Preview
from server.importers.recorder import (
    CHANGED_NOTES,
    EARLIER_CALLS,
    EDITED_MESSAGES,
    ImportAbortedError,
    ImportCounts,
    LineRecorder,
)
from server.importers.sources import HEAD_BYTES, DateOrder, ReadOptions, Source, is_encoding
from server.importers.times import parse_zone

MAX_PROBLEMS = 50
"""Problems of one input that a response lists. All are counted."""
QUOTA_ATTEMPTS = 5
"""Attempts at an operation for which the caller's quota of the minute has too little left."""

_OPTIONS = {
    "--time-zone": "timeZone", "--date-order": "dateOrder", "--encoding": "encoding", "--from": "from",
    "--stream": "stream",
}  # fmt: skip


@dataclass(slots=True)
class _Upload:
    """An input of the file, with its valid lines, and what has become of them."""

    input_file: InputFile
    preview: Preview = field(default_factory=Preview)
    lines: list[Line] = field(default_factory=list)
    refused_lines: list[RefusedLine] = field(default_factory=list)
    counts: ImportCounts = field(default_factory=ImportCounts)


class ImportEndpoint:
    """Responds to requests of `/imports`. Each holds one of the `slots` while it has records in memory."""

    def __init__(self, graphql: Endpoint, settings: Settings, slots: asyncio.Semaphore) -> None:
        self._graphql = graphql
        self._settings = settings
        self._slots = slots

    async def respond(self, request: Request) -> Response:
        body, request_id = RequestBody(request.receive, self._graphql.body_limiter), request.state.request_id
        try:
            return await self._import(Request(request.scope, body.receive))
        except BodyLimitError as error:
            return error_response(error.status, "LIMIT_EXCEEDED", error.message, request_id)
        except InvalidRequestError as error:
            return error_response(error.status_code, error.code, error.reason, request_id)
        except ImportAbortedError as error:
            problem = error.refusal.problems[0]
            hint = "; ".join(filter(None, (problem.hint, "what was imported stays, and importing again continues")))
            return refusal_response(replace(error.refusal, problems=(replace(problem, hint=hint),)), request_id)
        except ClientDisconnect:
            return Response(status_code=400)
        finally:
            body.close()

    async def _import(self, request: Request) -> Response:
        caller = await self._graphql.identify(request)
        if isinstance(caller, Refusal):
            return refusal_response(caller, request.state.request_id)
        identity, _ = caller
        if not identity.has_scope(Permission.WRITE):
            raise InvalidRequestError(403, FORBIDDEN, "an import needs the scope `write`, which you do not have")
        # No form of another site can send this type, and no script of it without a CORS preflight.
        if request.headers.get("content-type", "").lower() != "application/octet-stream":
            raise InvalidRequestError(415, "UNSUPPORTED_TYPE", "send the file as application/octet-stream")
        parameters = request.query_params
        options, is_dry_run = self._parse_options(parameters, identity), parameters.get("dryRun") == "true"
        data = await request.body()
        async with self._slots:
            client = _CallerClient(self._graphql, request.scope)
            keeps_calls = await LineRecorder(client, lambda _: None).reads_calls()
            uploads = await asyncio.to_thread(
                _read_file, parameters.get("name") or "upload", data, options, keeps_calls=keeps_calls
            )
            for upload in () if is_dry_run else uploads:
                recorder = LineRecorder(client, upload.refused_lines.append)
                upload.counts = await recorder.record_lines(upload.lines, lambda _: None)
                if upload.counts.has_changed_streams and upload.input_file.format in DOCUMENT_FORMATS:
                    upload.input_file.notices[CHANGED_NOTES] = None
        return json_response({"inputs": [_describe(upload) for upload in uploads]})

    def _parse_options(self, parameters: Mapping[str, str], identity: Identity) -> ReadOptions:
        checks: Mapping[str, tuple[Callable[[str], object], str]] = {
            "timeZone": (parse_zone, "a name such as Europe/Berlin, or an offset such as +01:00"),
            "dateOrder": (get_args(DateOrder).__contains__, "dmy, mdy or ymd"),
            "encoding": (is_encoding, "the name of an encoding, such as cp1251"),
            "from": (FORMATS.__contains__, f"one of {', '.join(FORMATS)}"),
            "dryRun": (("true", "false").__contains__, "true or false"),
        }
        for name, value in parameters.items():
            if name not in (*checks, "name", "stream"):
                message = f"there is no parameter `{name[:40]}`: they are name, stream, {', '.join(checks)}"
                raise InvalidRequestError(400, "BAD_REQUEST", message)
            if name in checks and not checks[name][0](value):
                raise InvalidRequestError(400, "BAD_REQUEST", f"`{name}` must be {checks[name][1]}")
        return ReadOptions(
            stream=parameters.get("stream"),
            zone=parse_zone(parameters["timeZone"]) if "timeZone" in parameters else None,
            date_order=cast("DateOrder | None", parameters.get("dateOrder")),
            encoding=parameters.get("encoding"),
            format=parameters.get("from"),
            # Only an administrator may give the memories of another system to its users.
            owner=None if identity.principal.admin else identity.principal.id,
            is_upload=True,
            limits=self._settings.limits,
            import_limits=self._settings.imports,
        )


def _read_file(name: str, data: bytes, options: ReadOptions, *, keeps_calls: bool) -> list[_Upload]:
    """Read all records before any is written, so that a file with too many is refused as a whole."""
    path, maximum = PurePosixPath(PurePosixPath(name).name), options.import_limits.upload_records
    source = Source(name, path, len(data), lambda: nullcontext(io.BytesIO(data)), lambda: data[:HEAD_BYTES])
    uploads: list[_Upload] = []
    count = 0
    for input_file in open_file(source, options):
        uploads.append(upload := _Upload(input_file))
        for line in input_file.read_lines(keeps_calls=keeps_calls):
            if (count := count + 1) > maximum:
                message = f"the file has more records than `imports.upload_records` allows ({maximum:,})"
                raise InvalidRequestError(413, "LIMIT_EXCEEDED", f"{message}: import it with `memql import`")
            upload.preview.add(line)
            if isinstance(line, RefusedLine):
                upload.refused_lines.append(line)
            else:
                upload.lines.append(line)
    if not uploads:
        raise InvalidRequestError(422, "NO_EXPORT", f"the .zip contains nothing to import; {KNOWN_FORMATS}")
    return uploads


def _describe(upload: _Upload) -> dict[str, Any]:
    input_file, counts = upload.input_file, upload.counts
    return {
        "name": input_file.name,
        "format": input_file.format and FORMATS[input_file.format].title,
        "summary": upload.preview.describe_counts(),
        "records": len(upload.lines),
        "firstRecords": [asdict(row) for row in upload.preview.rows],
        "recorded": counts.recorded_lines,
        "known": counts.known_lines,
        "refused": len(upload.refused_lines),
        "skipped": input_file.skipped
        | Counter({EDITED_MESSAGES: counts.edited_lines, EARLIER_CALLS: counts.earlier_calls}),
        "skippedExamples": input_file.skipped.examples,
        "notices": list(input_file.notices),
        "problems": [_describe_problem(line) for line in upload.refused_lines[:MAX_PROBLEMS]],
    }


def _describe_problem(line: RefusedLine) -> dict[str, Any]:
    problem = line.problem
    option = next((name for flag, name in _OPTIONS.items() if flag in problem.hint), None)
    fields = {"code": problem.code, "message": problem.message, "place": problem.place, "hint": problem.hint}
    return {"location": str(line.location), **fields, "option": option}


class _CallerClient:
    """Sends operations to the GraphQL endpoint as if they had come over the connection of `scope`, with its headers."""

    def __init__(self, graphql: ASGIApp, scope: Scope) -> None:
        self._graphql = graphql
        self._scope = scope
        self._position = 0

    async def execute(self, document: str, /, **variables: Any) -> dict[str, Any] | Refusal:
        """Run an operation and return its data, or a refusal. Wait if the caller has used up the cost of a minute."""
        operation = {"query": document, "variables": variables, "extensions": {"atLeast": self._position}}
        for attempt in range(1, QUOTA_ATTEMPTS + 1):
            status, response = await post_for_caller(self._graphql, self._scope, operation)
            errors = response.get("errors")
            if status != 429 or attempt == QUOTA_ATTEMPTS:
                break
            await asyncio.sleep(response["errors"][0]["extensions"].get("retryAfterMs", 0) / 1_000)
        if errors and status not in (200, 413):  # such as a key that was revoked: every further line would fail too
            raise ImportAbortedError(replace(parse_errors(errors), reason=Reason.UNAVAILABLE))
        self._position = max(self._position, response.get("extensions", {}).get("position", 0))
        return parse_errors(errors) if errors else response["data"]
