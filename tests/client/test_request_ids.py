"""A response that belongs to another request is an error, and proxies may do with the ID what they like."""

import httpx
import pytest

import memql
from memql.client import InvalidResponseError

QUERY = "{ __typename }"


def connect(server, **options):
    key = (server.path / "admin.key").read_text().strip()
    return memql.connect(server.url, key=key, http=httpx.Client(trust_env=False, **options))


@pytest.mark.parametrize("call", [lambda db: db.graphql(QUERY), lambda db: next(db.live("MATCH (g:Goal) RETURN g"))])
def test_response_to_an_earlier_request_is_refused(memql_server, call):
    responses = []

    def repeat_first_id(response):
        responses.append(response)
        if len(responses) == 2:
            response.headers["x-request-id"] = responses[0].headers["x-request-id"]

    with connect(memql_server, event_hooks={"response": [repeat_first_id]}) as db:
        db.graphql(QUERY)
        with pytest.raises(InvalidResponseError, match="belongs to another request"):
            call(db)
        db.graphql(QUERY)
    assert responses[2].extensions["network_stream"] is not responses[1].extensions["network_stream"]


@pytest.mark.parametrize("template", ["", "0f" * 16, "{0}, {0}", "edge-7, {0}"])
def test_proxy_may_change_the_id(memql_server, template):
    def change(response):
        response.headers["x-request-id"] = template.format(response.headers["x-request-id"])

    with connect(memql_server, event_hooks={"response": [change]}) as db:
        assert db.graphql(QUERY) == {"__typename": "Query"}


def test_id_of_the_application_is_kept(memql_server):
    responses = []
    with connect(memql_server, headers={"X-Request-Id": "job-7"}, event_hooks={"response": [responses.append]}) as db:
        db.graphql(QUERY)
    assert responses[0].headers["x-request-id"] == "job-7"
