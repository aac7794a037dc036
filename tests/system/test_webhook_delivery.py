"""A receiver misses no change, whether it is down itself, the server is killed, or another node takes over."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress

import httpx
import pytest

from server.cluster.etcd import Get, prefix_end
from server.cluster.etcd_client import EtcdClient
from tests.harness.servers.certificates import certificate
from tests.harness.servers.etcd_process import find_owner, requires_etcd, run_etcd
from tests.harness.servers.opened_directory import forked_program
from tests.harness.servers.server_process import ServerProcess
from tests.harness.servers.webhook_receiver import CREATE_WEBHOOK, WebhookReceiver
from tests.harness.waiting import wait_until

__all__ = ["certificate"]

REMEMBER = "mutation ($text: String!) { remember(input: {text: $text}) { ... on Receipt { ids } } }"


def subscribe(server, receiver, tenant="default"):
    """On a busy machine, a node can lose its short lease during the request, and then asks to repeat it."""
    for _ in range(3):
        input_ = {"url": receiver.url, "kinds": ["Memory"]}
        payload = server.execute(CREATE_WEBHOOK, tenant, input=input_)["createWebhook"]
        if payload != {"problems": [{"code": "NOT_OWNER"}]}:
            break
    assert "secret" in payload, payload
    receiver.secret = payload["secret"]


def write(server, count, tenant="default"):
    return [server.execute(REMEMBER, tenant, text="tea")["remember"]["ids"][0] for _ in range(count)]


def kill_while_writing(server, is_due):
    """Return the ids of the writes that were acknowledged."""
    ids = []

    def write_on():
        with suppress(httpx.TransportError):
            while True:
                ids.extend(write(server, 1))

    with ThreadPoolExecutor(1) as executor:
        writer = executor.submit(write_on)
        try:
            wait_until(lambda: len(ids) > 10 and is_due())
        finally:
            server.kill()
        writer.result()
    return ids


def assert_complete(server, receiver, acknowledged, tenant="default"):
    """The changes arrive before any request opens the tenant. They are exactly the stored ones, in their order."""
    wait_until(lambda: set(acknowledged) <= set(receiver.ids()))
    count = server.execute("{ memories { totalCount } }", tenant)["memories"]["totalCount"]
    wait_until(lambda: len(receiver.ids()) >= count)
    assert len(set(receiver.ids())) == len(receiver.ids()) == count
    assert [id_ for id_ in receiver.ids() if id_ in acknowledged] == acknowledged


@pytest.mark.parametrize("processes", [1, 2])
def test_no_change_is_missed_over_kills_and_an_outage(tmp_path, processes):
    with WebhookReceiver() as receiver, WebhookReceiver() as other, ExitStack() as stack:
        destinations = f"{receiver.url},{other.url}"
        server = ServerProcess(tmp_path, processes=processes, create_tenants=True, webhook_destinations=destinations)
        stack.callback(server.stop)
        server.start()
        subscribe(server, receiver)
        subscribe(server, other, "team")
        ids = kill_while_writing(server, lambda: len(receiver.requests) > 1)
        receiver.stop()
        other.status = 503
        server.restart()
        other_ids = write(server, 10, "team")
        ids += kill_while_writing(server, lambda: other.requests)
        attempts = len(other.requests)
        server.restart()
        wait_until(lambda: len(other.requests) > attempts)
        assert len({(request.headers["webhook-id"], request.body) for request in other.requests}) == 1
        receiver.start()
        other.status = 204
        assert_complete(server, receiver, ids)
        assert_complete(server, other, other_ids, "team")


@requires_etcd
def test_next_owner_continues_after_a_failover(tmp_path):
    with WebhookReceiver() as receiver, run_etcd(tmp_path) as etcd, ExitStack() as stack:
        nodes = etcd.create_nodes(tmp_path, 2, webhook_destinations=receiver.url, **{"cluster.lease_seconds": 2})
        for node in nodes:
            stack.callback(node.stop)
            node.start()
        subscribe(nodes[0], receiver)
        ids = write(nodes[1], 10)
        wait_until(lambda: receiver.ids() == ids)
        receiver.status = 503
        owner = find_owner(nodes)
        ids += kill_while_writing(owner, lambda: receiver.requests[-1].status == 503)
        receiver.status = 204
        (survivor,) = (node for node in nodes if node is not owner)
        assert_complete(survivor, receiver, ids)
        assert_complete(survivor, receiver, ids + write(survivor, 5))

        client = stack.enter_context(closing(EtcdClient(etcd.endpoints)))

        def count_values(text):
            pairs = client.transact((), (Get(b"/memql/", prefix_end(b"/memql/")),)).responses[0]
            return sum(text.encode() in pair.value for pair in pairs)

        assert (count_values("whk_"), count_values(receiver.secret.removeprefix("whsec_"))) == (1, 0)
        survivor.execute('mutation { deleteTenant(input: {name: "default"}) { __typename } }')
        assert count_values("whk_") == 0


class UnforkedServer(ServerProcess):
    """Reads the trusted certificates anew, which happens when the HTTP library is imported."""

    def _start_module(self, *arguments):
        return subprocess.Popen([sys.executable, "-m", self.module, *arguments], stdout=subprocess.PIPE, text=True)


def test_https_receiver_gets_nothing_until_its_certificate_is_trusted(tmp_path, certificate, monkeypatch):
    with WebhookReceiver(certificate) as receiver, ExitStack() as stack:
        server = UnforkedServer(tmp_path / "data", webhook_destinations=receiver.url)
        stack.callback(server.stop)
        server.start()
        subscribe(server, receiver)
        ids = write(server, 2)
        wait_until(lambda: "SSL_CERT_FILE" in str(server.execute("{ webhooks { problem } }")))
        assert not receiver.requests
        server.stop()
        monkeypatch.setenv("SSL_CERT_FILE", str(certificate[0]))
        server.restart()
        assert_complete(server, receiver, ids)


@pytest.mark.parametrize("partitions", [None, 2])
def test_webhooks_outlast_the_replacement_of_their_tenant(tmp_path, partitions):
    def run(*arguments):
        command = [*forked_program(), *arguments, tmp_path / "backup", "--data", tmp_path / "data"]
        return subprocess.run(command, capture_output=True, text=True, check=True).stderr

    create = "mutation ($input: CreateTenantInput!) { createTenant(input: $input) { __typename } }"
    with WebhookReceiver() as receiver, ExitStack() as stack:
        server = ServerProcess(tmp_path / "data", webhook_destinations=receiver.url)
        stack.callback(server.stop)
        server.start()
        server.execute(create, input={"name": "team", "partitions": partitions})
        subscribe(server, receiver, "team")

        receiver.status = 503
        undelivered = write(server, 1, "team")
        run("backup")
        write(server, 1, "team")
        assert "webhooks" not in run("restore", "--tenant", "team", "--replace")

        assert server.execute("{ webhooks { id } }", "team")["webhooks"]

        receiver.status = 204
        expected = undelivered + write(server, 1, "team")
        wait_until(lambda: receiver.ids() == expected)

        # The receiver is now ahead of the backup.
        run("restore", "--tenant", "team", "--replace")
        expected += write(server, 1, "team")
        wait_until(lambda: receiver.ids() == expected)

        assert "no webhooks" in run("restore", "--tenant", "team", "--to", "copy")
        assert server.execute("{ webhooks { id } }", "copy") == {"webhooks": []}
