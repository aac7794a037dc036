"""A tenant for tests of statements that write, whose commits a test can interrupt."""

import pytest

from engine.database.query.queries import run
from memql.errors import Refusal
from tests.harness.worlds.consolidation import ADA, World


class Harbour(World):
    def run(self, text, principal=ADA, key=None, **params):
        result = run(self.tenant, text, params, principal, key=key)
        assert not isinstance(result, Refusal), result
        return result

    def rows(self, text, principal=ADA, **params):
        return self.run(text, principal, **params).rows

    def refuse(self, text, principal=ADA, **params):
        """Return the first problem of a statement, which must write nothing."""
        counts = self.tenant.columns.count, self.tenant.adjacency.count
        result = run(self.tenant, text, params, principal)
        assert isinstance(result, Refusal), result
        assert (self.tenant.columns.count, self.tenant.adjacency.count) == counts
        return result.problems[0]


@pytest.fixture
def harbour(tmp_path, request):
    settings = {"embedder": None, **getattr(request, "param", {})}
    world = Harbour(tmp_path, **settings)
    yield world
    world.tenant.close()


def with_settings(**settings):
    return pytest.mark.parametrize("harbour", [settings], indirect=True)


def interrupt_commit(harbour, monkeypatch, action):
    """Run `action` between the next statement's reading and its commit."""
    write = harbour.tenant.write_sync

    def write_later(*arguments):
        monkeypatch.undo()
        action()
        return write(*arguments)

    monkeypatch.setattr(harbour.tenant, "write_sync", write_later)
