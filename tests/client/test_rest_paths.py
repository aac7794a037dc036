"""Every path below a prefix of the REST API gets its errors in the format of that API."""

import pytest

from tests.harness.servers.rest_clients import connect, service

__all__ = ["connect", "service"]


@pytest.mark.parametrize("path", ["/memories/a%0Ab", "/v1/memories/a%0Ab/history/", "/api/a%0Ab"])
def test_a_path_with_a_line_break_is_not_found(service, path):
    response = service.get(path, headers={"x-memql-principal": "ann"})

    assert response.status_code == 404
    assert response.json().keys() == {"detail", "errors"}
