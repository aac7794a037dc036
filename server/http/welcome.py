"""The first request to try, as the terminal and the start page without a console show it."""

from html import escape

import orjson
from starlette.requests import Request

from server import __version__
from server.installation import is_clone

NONCE = "__CSP_NONCE__"
"""The text in a page that is replaced by the nonce of the response."""


def example_command(url: str, key_file: str = "") -> str:
    """Return a first request as a command that can be pasted into a shell."""
    mutation = (
        'mutation { recordEvents(input: {stream: {key: "hello"}, events: [{content: "Ada prefers tea."}]}) '
        "{ ... on RecordEventsPayload { position events { id } } ... on Error { message } } }"
    )
    body = orjson.dumps({"query": mutation}).decode()
    return f"curl -s {url}{key_header_option(key_file)} -H 'content-type: application/json' -d '{body}'"


def key_header_option(key_file: str) -> str:
    """Return the option of curl that sends the key in this file; empty without a file."""
    return f' -H "authorization: Bearer $(cat {key_file})"' if key_file else ""


def welcome_page(request: Request) -> str:
    """Return the page at `/` where no console is built."""
    url = f"{request.base_url}graphql"
    if is_clone():
        remedy = "To build it, run <code>./run console build</code>"
    else:
        remedy = "To get it, install MemQL without <code>MEMQL_CONSOLE=none</code>,"
    return (
        '<!doctype html><html lang="en"><meta charset="utf-8"><title>MemQL</title>'
        f'<style nonce="{NONCE}">'
        "body{font:1rem/1.5 system-ui;max-width:50rem;margin:4rem auto;padding:0 1rem}"
        "pre{white-space:pre-wrap;background:whitesmoke;color:black;padding:1rem}</style>"
        f"<h1>MemQL {__version__}</h1><p>The web console is not built. {remedy} and start the server again.</p>"
        f"<p>GraphQL is at <code>{escape(url)}</code>. A first request:</p>"
        f'<pre>{escape(example_command(url))}</pre><p>Status: <a href="readyz">readyz</a>.</p></html>'
    )
