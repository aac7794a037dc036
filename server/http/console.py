"""Serve the web console: its page at every path that a browser opens and that nothing else uses, and the page's files.

All files are read when the server starts. A request can therefore name no other file, and a build that replaces them
doesn't affect a running server. The page can't be embedded, loads nothing from other hosts, and runs only scripts of
the build. Style sheets that these add need the nonce of the response.
"""

import asyncio
import base64
import gzip
import hashlib
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from starlette.requests import Request
from starlette.responses import HTMLResponse, Response

from engine.runtime.clock import Clock
from server.http.welcome import NONCE, welcome_page
from server.installation import is_clone

PAGE = "index.html"
_BASE = re.compile(r'<base href="/" ?/?>')
"""The element of the built page that is replaced by one with the server's path. All addresses are relative to it."""
_PROGRAM = "__MEMQL_PROGRAM__"
"""The text in the built page that is replaced by the name of the command. Never a path: anybody may load the page."""
HASHED_FILES = "assets/"
"""Path of the files whose names contain a digest of their content."""

_CONTENT_SECURITY_POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self' 'nonce-{nonce}'; connect-src 'self'; "
    "img-src 'self' data:; font-src 'self'; worker-src 'self'; manifest-src 'self'; "
    "base-uri 'self'; form-action 'self'; frame-ancestors 'none'"
)
_SECURITY_HEADERS: Mapping[str, str] = {
    "x-content-type-options": "nosniff",
    "referrer-policy": "no-referrer",
    "cross-origin-opener-policy": "same-origin",
    "cross-origin-resource-policy": "same-origin",
}
_MEDIA_TYPES = {
    ".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8", ".json": "application/json",
    ".map": "application/json", ".svg": "image/svg+xml", ".txt": "text/plain; charset=utf-8",
    ".webmanifest": "application/manifest+json", ".woff2": "font/woff2", ".png": "image/png", ".ico": "image/x-icon",
}  # fmt: skip
"""Types by file name. The table of the operating system differs between machines."""
_COMPRESSED_TYPES = frozenset({".woff2", ".png"})


@dataclass(slots=True)
class _File:
    """A file of the console. `compressed` is set by the first request that accepts it."""

    path: Path
    content: bytes
    compressed: bytes | None = None
    tag: str = field(init=False)

    def __post_init__(self) -> None:
        self.tag = hashlib.sha256(self.content).hexdigest()[:32]

    async def compress(self) -> bytes:
        if self.compressed is None:
            self.compressed = await asyncio.to_thread(gzip.compress, self.content, mtime=0)
        return self.compressed


class Console:
    """The console that was built into `directory`, or a page that says how to build it if there is none."""

    def __init__(self, directory: Path | None, clock: Clock) -> None:
        self._clock = clock
        self._files: dict[str, _File] = {}
        if directory and (directory / PAGE).is_file():
            paths = [path for path in directory.rglob("*") if path.is_file() and not path.name.startswith(".")]
            self._files = {path.relative_to(directory).as_posix(): _File(path, path.read_bytes()) for path in paths}
        page = self._files.pop(PAGE, None)
        self._page = page.content.decode().replace(_PROGRAM, "./run" if is_clone() else "memql") if page else None

    async def respond(self, request: Request) -> Response | None:
        """Return the response to a request that no other part of the server answers; None if the path is unknown."""
        if request.method not in ("GET", "HEAD"):
            return None
        path, base_path = request.scope["path"], request.scope["root_path"]
        if f"{path}/".startswith(f"{base_path}/"):
            path = path.removeprefix(base_path)
        path = path.removeprefix("/")
        if file := self._files.get(path):
            return await _file_response(request, file, is_immutable=path.startswith(HASHED_FILES))
        if not path:
            return self._page_response(request, self._page or welcome_page(request))
        if self._page is None or path.startswith(HASHED_FILES) or "text/html" not in request.headers.get("accept", ""):
            return None
        return self._page_response(request, self._page)

    def _page_response(self, request: Request, page: str) -> Response:
        nonce = base64.b64encode(self._clock.entropy(16)).decode()
        base = f'<base href="{request.scope["root_path"]}/">'
        return HTMLResponse(
            _BASE.sub(base, page).replace(NONCE, nonce),
            headers={
                **_SECURITY_HEADERS,
                "content-security-policy": _CONTENT_SECURITY_POLICY.format(nonce=nonce),
                "cache-control": "no-cache",
            },
        )


async def _file_response(request: Request, file: _File, *, is_immutable: bool) -> Response:
    suffix = file.path.suffix
    is_compressed = suffix not in _COMPRESSED_TYPES and "gzip" in request.headers.get("accept-encoding", "")
    tag = f'"{file.tag}-gzip"' if is_compressed else f'"{file.tag}"'
    headers = {
        **_SECURITY_HEADERS,
        "cache-control": "public, max-age=31536000, immutable" if is_immutable else "no-cache",
        "etag": tag,
        "vary": "accept-encoding",
    }
    if tag in request.headers.get("if-none-match", ""):
        return Response(status_code=304, headers=headers)
    if is_compressed:
        headers["content-encoding"] = "gzip"
    headers["content-type"] = _MEDIA_TYPES.get(suffix, "application/octet-stream")
    return Response(await file.compress() if is_compressed else file.content, headers=headers)
