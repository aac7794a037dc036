"""Record the files that this tree stores, as a release: `python -m tests.releases.record`.

It creates the folder of `server.__version__` beside this file, and needs `etcd`, the embedding model and the parser.
A recorded release is never rewritten.
"""

import asyncio
import json
import lzma
import shutil
import subprocess
import sys
import tarfile
import tempfile
from contextlib import closing
from pathlib import Path

import httpx

import memql
from server import __version__
from server.cluster.etcd import Get, prefix_end
from server.cluster.etcd_client import EtcdClient
from tests.harness.embedding_api import serve_api
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.repository import ROOT
from tests.harness.scripted_claims import serve_claims
from tests.harness.servers.etcd_process import create_node_directory, run_etcd
from tests.harness.servers.webhook_receiver import CREATE_WEBHOOK, WebhookReceiver
from tests.harness.waiting import wait_until
from tests.releases import sample_agent, sample_chats, sample_data, sample_decisions, sample_desk, sample_shop
from tests.releases.release_files import FOLDER, KEY_PREFIX, SECRET_PREFIX, ask
from tests.server.conftest import Caller, run_server

_ME = "{ me { principal kind role scopes owners tenant } }"
_ACCOUNTS = "{ accounts { name principal role owners disabled hasPassword createdAt createdBy } }"
_WEBHOOKS = "{ webhooks { id kinds includeTexts createdBy createdAt } }"
_KEYS = "{ keys { id name principal role scopes createdAt createdBy expiresAt revokedAt follows } }"


def main() -> None:
    release = FOLDER / __version__
    if release.exists():
        sys.exit(f"{release} exists, and a release is never rewritten. Raise the version in memql/__init__.py first.")
    if shutil.which("etcd") is None:
        sys.exit("etcd is not installed: apt-get install etcd-server")
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        draft = work / "release"  # A failure must not leave half a release.
        draft.mkdir()
        record_shop(draft, work / "shop")
        record_desk(draft, work / "desk")
        record_agent(draft, work / "agent")
        asyncio.run(record_data(draft, work))
        record_chats(draft, work / "chats")
        record_decisions(draft, work / "decisions")
        asyncio.run(record_cluster(draft, work))
        shutil.copytree(draft, release)
    sys.stdout.write(f"recorded {release}\n")


async def record_data(release: Path, work: Path) -> None:
    """Write a data directory with two tenants, its backup, an export of one tenant, and the answers."""
    data = work / "data"
    create_node_directory(data)  # Its secret for keys is all zeros.
    async with run_server(data) as caller:  # Without an embedder, so that a record adds the vector later.
        await caller.do("remember", text="The lighthouse is painted every spring.")
    async with run_server(data, HashEmbedder(), consolidate=True, clock=sample_data.SampleClock()) as caller:
        receipt = await sample_data.write_items(caller)
        await caller.ask('mutation { createTenant(input: {name: "second"}) { __typename } }')
        await caller.ask('mutation { remember(input: {text: "The cellar is dry."}) { __typename } }', "second")
        keys = await sample_data.create_keys(caller)
        await sample_data.create_accounts(caller)
        async with caller.listening() as url:
            await sample_data.add_chats(url)
            await sample_data.add_invoice(url)
        await caller.ask("{ position(waitForMemories: true) }")
    with WebhookReceiver() as receiver:
        async with run_server(data, HashEmbedder(), webhook_destinations=receiver.url) as caller:
            webhook = await create_webhook(caller, receiver.url)
    async with run_server(data, HashEmbedder()) as caller:
        answers = await answer_questions(caller, keys) | {"webhook": webhook, "erasure_receipt": receipt}
        question = {"name": "second tenant", "query": "{ memories { nodes { id text } } }", "tenant": "second"}
        answers["other_tenants"] = [question | {"answer": await ask(caller.http, question)}]
        answers["repeated_write"] = {
            "input": sample_data.REPEATED_WRITE,
            "receipt": await caller.do("remember", **sample_data.REPEATED_WRITE),
        }
    write_json(release / "answers.json", answers | {"erased_word": sample_data.ERASED_WORD})
    pack(data, release / "data.tar.xz")  # before the backup, which notes its path there
    run_memql("backup", work / "backup", "--data", data)
    pack(work / "backup", release / "backup.tar.xz")
    run_memql("export", work / "export.jsonl", "--vectors", "--data", data, "--set", "embedder=none")
    (release / "export.jsonl.xz").write_bytes(lzma.compress((work / "export.jsonl").read_bytes()))


def record_chats(release: Path, data: Path) -> None:
    """Write a data directory with tracked items, pending pleas and a model's replies, and the state of each user."""
    with serve_api(sample_chats.respond_as_model) as api:
        settings = {"language_model": "openai", "llm.base_url": api.url, "limits.model_gather_ms": 0}
        with memql.open(data, settings=settings) as db:
            sample_chats.add_model_readings(db.user("dora"))
    with memql.open(data) as db:
        sample_chats.add_tracked_items(db.user("ann"))
        positions = {name: sample_chats.add_plea(db, name) for name in sample_chats.PLEAS}
        users = {name: sample_chats.read_state(db.user(name)) for name in sample_chats.USERS}
    write_json(release / "chats.json", {"users": users, "plea_positions": positions})
    pack_tenants(data, release / "chats.tar.xz")


def record_decisions(release: Path, data: Path) -> None:
    """Write a data directory with changed labels and what people have decided, and the state of each user."""
    with memql.open(data, embedder="none") as db:
        sample_decisions.add_before_reader(db)
    with memql.open(data) as db:
        sample_decisions.add_decisions(db)
        assert sample_decisions.list_annotation_formats(db.user("jo")) == ["1", "2"]
        users = {name: sample_decisions.read_state(db.user(name)) for name in sample_decisions.USERS}
    write_json(release / "decisions.json", users)
    pack_tenants(data, release / "decisions.tar.xz")


def record_shop(release: Path, data: Path) -> None:
    """Write a data directory that has the shop with and without partitions, and what each user sees of it."""
    states = {}
    with memql.open(data) as server:
        for tenant, partitions in sample_shop.TENANTS.items():
            sample_chats.mutate(server, "createTenant", name=tenant, partitions=partitions)
            with memql.open(data, tenant=tenant) as db:
                sample_shop.fill(db, (FOLDER / "types.graphql").read_text("utf-8"))
                for user in map(db.user, sample_shop.USERS):
                    wait_until(lambda user=user: all(sample_shop.read_state(user).values()))
                states[tenant] = {name: sample_shop.read_state(db.user(name)) for name in sample_shop.USERS}
    write_json(release / "shop.json", states)
    pack_tenants(data, release / "shop.tar.xz")


def record_desk(release: Path, data: Path) -> None:
    """Write a data directory that has the help desk with and without partitions, what each user sees of it, and an
    export."""
    types = FOLDER / "desk_types.graphql"
    states = {}
    with serve_claims() as (_, settings), memql.open(data, settings=settings) as server:
        for tenant, partitions in sample_desk.TENANTS.items():
            sample_chats.mutate(server, "createTenant", name=tenant, partitions=partitions)
            with memql.open(data, tenant=tenant) as db:
                sample_desk.fill(db, types.read_text("utf-8"), has_partitions=partitions is not None)
                states[tenant] = sample_desk.read_state(db, tenant)
    write_json(release / "desk.json", states)
    pack_tenants(data, release / "desk.tar.xz")
    pack_export(data, "whole", release / "desk.jsonl.xz")


def record_agent(release: Path, data: Path) -> None:
    """Write a data directory that has an agent's work with and without partitions, what each user sees of it, and an
    export. The server stops in the middle of a sync."""
    states = {}
    with memql.open(data) as server:
        for tenant, partitions in sample_agent.TENANTS.items():
            sample_chats.mutate(server, "createTenant", name=tenant, partitions=partitions)
            with memql.open(data, tenant=tenant) as db:
                outputs = sample_agent.fill(db)
                states[tenant] = {"state": sample_agent.read_state(db), "tool_outputs": outputs}

        sample_agent.begin_sync(server)
        assert sample_agent.count_missing_vectors(server) == sample_agent.SYNCED_PAGES

    write_json(release / "agent.json", states)
    pack_tenants(data, release / "agent.tar.xz")
    pack_export(data, "whole", release / "agent.jsonl.xz")


def pack_export(data: Path, tenant: str, path: Path) -> None:
    export = data.with_suffix(".jsonl")
    run_memql("export", export, "--tenant", tenant, "--data", data, "--set", "embedder=none")
    path.write_bytes(lzma.compress(export.read_bytes()))


def pack_tenants(data: Path, archive_path: Path) -> None:
    for path in data.iterdir():
        if path.is_file():  # The server's log and address name this machine.
            path.unlink()
    pack(data, archive_path)


async def record_cluster(release: Path, work: Path) -> None:
    """Write the log of a cluster whose older records are in the archive, and whose newest ones are only in etcd."""
    cluster = work / "cluster"
    cluster.mkdir()
    with run_etcd(work) as etcd, closing(EtcdClient(etcd.endpoints)) as client, WebhookReceiver() as receiver:
        settings = {"cluster.name": "test", "cluster.archive": cluster / "archive"}
        (node,) = etcd.create_nodes(work, 1, webhook_destinations=receiver.url, **settings)
        node.start()
        async with httpx.AsyncClient(base_url=node.url.removesuffix("/graphql"), timeout=60) as http:
            caller = Caller(http, tenants=None)
            await sample_data.write_items(caller)  # Its erasure moves all records to the archive.
            await caller.do("remember", text="This record is only in etcd.")
            await sample_data.create_accounts(caller)
            answers = await answer_questions(caller, await sample_data.create_keys(caller), has_embedder=False)
            answers["webhook"] = await create_webhook(caller, receiver.url)
        node.kill()
        state = client.transact((), (Get(b"/memql/", prefix_end(b"/memql/")),))
    # Keys with a lease end with their node.
    values = {pair.key.decode(): pair.value.hex() for pair in state.responses[0] if not pair.lease}
    assert any("/log/" in key for key in values), "etcd has no records"
    assert any(cluster.rglob("*.records")), "the archive has no records"
    write_json(cluster / "etcd.json", {"revision": state.revision, "values": values})
    write_json(cluster / "answers.json", answers)
    pack(cluster, release / "cluster.tar.xz")


async def create_webhook(caller: Caller, url: str):
    """Create a webhook. Return a question about it, with its URL and its secret, which lacks the prefix as keys do."""
    created = await caller.ask(CREATE_WEBHOOK, input={"url": url, "kinds": ["Memory"], "includeTexts": True})
    question = {"name": "webhooks", "query": _WEBHOOKS}
    secret = created["createWebhook"]["secret"].removeprefix(SECRET_PREFIX)
    return question | {"answer": await ask(caller.http, question), "url": url, "signs_with": secret}


async def answer_questions(caller: Caller, keys: dict[str, str], *, has_embedder: bool = True):
    """Return the questions about the default tenant, these keys and the accounts, each with its answer."""
    position = (await caller.ask("{ position }"))["position"]
    questions = {
        "tenant": sample_data.list_questions(position, has_embedder=has_embedder),
        "keys": [
            {"name": "list of keys", "query": _KEYS},
            *({"name": f"{name} key", "query": _ME, "key": key.removeprefix(KEY_PREFIX)} for name, key in keys.items()),
        ],
        "accounts": [
            {"name": "list of accounts", "query": _ACCOUNTS},
            *(
                {"name": f"{name} account", "query": _ME, "login": {"name": name, "password": sample_data.PASSWORD}}
                for name in ("active", "disabled")
            ),
        ],
    }
    refused = "revoked key", "rotated key", "disabled account"
    for question in (*questions["tenant"], *questions["keys"], *questions["accounts"]):
        question["answer"] = await ask(caller.http, question)
        assert ("error" in question["answer"]) == (question["name"] in refused), question
    return questions


def run_memql(*arguments: object) -> None:
    subprocess.run([sys.executable, "-m", "server.cli", *map(str, arguments)], cwd=ROOT, check=True)


def write_json(path: Path, value: object) -> None:
    path.write_text(json.dumps(value, ensure_ascii=False, indent=1) + "\n", "utf-8")


def pack(directory: Path, archive_path: Path) -> None:
    """Write the files of a directory to an archive, without the name of their owner."""

    def remove_owner(member: tarfile.TarInfo) -> tarfile.TarInfo:
        member.uid, member.gid, member.uname, member.gname = 0, 0, "", ""
        return member

    with tarfile.open(archive_path, "w:xz") as archive:
        for path in sorted(directory.iterdir()):
            archive.add(path, path.name, filter=remove_owner)


if __name__ == "__main__":
    main()
