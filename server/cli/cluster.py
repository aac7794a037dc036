"""The commands `memql cluster`: start one on this machine, show its state, drain its nodes and move its tenants."""

import time
from typing import TYPE_CHECKING, Annotated, Any

import typer

from server.cli.options import ConnectionOptions, DataOptions, ExitCode, exit_with_problems
from server.cli.output import FormatOption, print_json, print_rows

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

STATUS_QUERY = """{
  cluster {
    name state node leader shardCount unownedShards leaseSeconds etcdMilliseconds
    etcdMembers { address version isLeader databaseSize databaseQuota }
    nodes {
      name url state ownedShards version embedder startedAt reportedAt openTenants memory freeDisk
      longestRenewalInterval
    }
    problems { message hint isCritical }
  }
}"""
TENANTS_QUERY = "{ cluster { tenants { name tenant partition shard node pinnedNode } } }"
EXIT_CODES = {"SOUND": 0, "DEGRADED": 1, "UNAVAILABLE": 2}
REFRESH_SECONDS = 2.0
POLL_SECONDS = 0.25
MOVE_SECONDS = 60.0
"""Longest wait for a tenant that moves: its next node opens it first."""

NodeName = Annotated[str, typer.Argument(metavar="NODE", help="Name of the node, as in `memql cluster status`.")]
TenantName = Annotated[str, typer.Argument(metavar="TENANT", help="Name of the tenant; shop.3 for a partition.")]


def start_cluster(
    options: DataOptions,
    nodes: Annotated[int, typer.Option(min=1, max=9, help="Number of nodes.")] = 3,
    port: Annotated[int | None, typer.Option(help="Port of the first node. The others follow.")] = None,
    demo: Annotated[bool, typer.Option("--demo/--no-demo", help="Import the examples into the tenant `demo`.")] = True,
) -> None:
    """Start a cluster on this machine, to try it: three members of etcd, and nodes that share their tenants.

    Each port has a cluster of its own, whose data stays in the data directory. A process that you end starts again
    after a while. Other options are those of [bold]memql serve[/bold] for each node.

    [bold]memql cluster start --port 9000 --set cluster.lease_seconds=2[/bold]
    """
    from server.cli.local_cluster import run_cluster

    run_cluster(options, nodes, port or options.settings.port, with_examples=demo)


def show_status(
    connection: ConnectionOptions,
    watch: Annotated[bool, typer.Option("--watch", help="Show it again every two seconds, until Ctrl-C.")] = False,
    output_format: FormatOption = "table",
) -> None:
    """Show the nodes, etcd, and what is wrong.

    Exit codes: 0 the cluster is sound · 1 it serves everything, but something is wrong · 2 tenants can't be used, or no
    node responds.

    [bold]memql cluster status --url http://10.0.0.2:8484 --watch[/bold]
    """
    from rich.console import Console

    while True:
        cluster = _fetch_cluster(connection, STATUS_QUERY)
        if watch and output_format == "table":
            Console().clear()
        if output_format == "table":
            _print_status(cluster)
        elif output_format == "json":
            print_json(cluster)
        else:
            print_rows([_to_row(node) for node in cluster["nodes"]], output_format)
        if not watch:
            raise typer.Exit(EXIT_CODES[cluster["state"]])
        try:
            time.sleep(REFRESH_SECONDS)
        except KeyboardInterrupt:
            return


def drain_node(connection: ConnectionOptions, name: NodeName) -> None:
    """Give the shards of a node to the others, for example before its machine is replaced.

    Waits until it has none. Writes wait for some tenths of a second at most. The node forwards requests until it is
    stopped, and gets no shards until [bold]memql cluster resume[/bold]. To restart a node, just stop it: it does the
    same by itself.

    [bold]memql cluster drain node-2[/bold]
    """
    _mutate(connection, "changeClusterNode", name=name, action="DRAIN")
    while True:
        states = {node["name"]: node["state"] for node in _fetch_cluster(connection, STATUS_QUERY)["nodes"]}
        if states.get(name) != "DRAINING":
            break
        if "SERVING" not in states.values():
            exit_with_problems([f"{name} keeps its shards, since no other node can take them: start or resume one"])
        time.sleep(POLL_SECONDS)
    typer.echo(f"{name} has no shards, and can be stopped")


def resume_node(connection: ConnectionOptions, name: NodeName) -> None:
    """Give shards to a node again that was drained.

    [bold]memql cluster resume node-2[/bold]
    """
    _mutate(connection, "changeClusterNode", name=name, action="RESUME")
    typer.echo(f"{name} gets shards again")


def remove_node(connection: ConnectionOptions, name: NodeName) -> None:
    """Remove a node that will not come back from the list of nodes.

    Its data directory has copies of the tenants: delete it.

    [bold]memql cluster remove node-2[/bold]
    """
    _mutate(connection, "changeClusterNode", name=name, action="REMOVE")
    typer.echo(f"{name} is removed")


def list_tenants(connection: ConnectionOptions, output_format: FormatOption = "table") -> None:
    """List the tenants with their shards and nodes, and the nodes to which they are pinned.

    [bold]memql cluster tenants[/bold]
    """
    journals = _fetch_tenants(connection)
    columns = ("tenant", "partition") if any(journal["partition"] for journal in journals) else ("tenant",)
    rows = [
        {name: journal[name] for name in (*columns, "shard", "node")} | {"pinned to": journal["pinnedNode"]}
        for journal in journals
    ]
    print_rows(rows, output_format)


def move_tenant(connection: ConnectionOptions, name: TenantName, node: NodeName) -> None:
    """Move a tenant to a node and pin it there, for example away from another busy tenant.

    The other tenants of its shard move with it. Waits until the node has them; writes wait for some tenths of a second
    at most. While the node is stopped or drained, another one has them.

    [bold]memql cluster move acme node-2[/bold]
    """
    _mutate(connection, "moveTenant", name=name, node=node)
    for _ in range(int(MOVE_SECONDS / POLL_SECONDS)):
        tenants = _fetch_tenants(connection)
        if shards := [it["shard"] for it in tenants if (it["name"], it["node"]) == (name, node)]:
            break
        time.sleep(POLL_SECONDS)
    else:
        exit_with_problems([f"{name} is pinned to {node}, but has not moved yet: see memql cluster status"])
    other_names = [it["name"] for it in tenants if it["shard"] in shards and it["name"] != name]
    typer.echo(f"{name} is on {node}" + (f", with {', '.join(other_names)} of the same shard" if other_names else ""))


def unpin_tenant(connection: ConnectionOptions, name: TenantName) -> None:
    """Let the cluster choose the node of a tenant again, after [bold]memql cluster move[/bold].

    [bold]memql cluster unpin acme[/bold]
    """
    _mutate(connection, "moveTenant", name=name, node=None)
    typer.echo(f"{name} is not pinned to a node")


def _mutate(connection: ConnectionOptions, mutation: str, **input_: str | None) -> None:
    async def request(client: Client) -> dict[str, Any] | Refusal:
        client.address_node()
        return await client.mutate(mutation, "", input_)

    connection.run("cluster", request)


def _fetch_tenants(connection: ConnectionOptions) -> list[dict[str, Any]]:
    tenants: list[dict[str, Any]] | None = _fetch_cluster(connection, TENANTS_QUERY)["tenants"]
    if tenants is None:
        exit_with_problems(["etcd does not respond: see memql cluster status"])
    return tenants


def _fetch_cluster(connection: ConnectionOptions, query: str) -> dict[str, Any]:
    """Return the field `cluster`. Exit with the code for an unavailable cluster if there is no response."""

    async def request(client: Client) -> dict[str, Any] | Refusal:
        client.address_node()
        return await client.execute(query)

    try:
        cluster: dict[str, Any] | None = connection.run("cluster", request)["cluster"]
    except typer.Exit:
        raise typer.Exit(EXIT_CODES["UNAVAILABLE"]) from None
    if cluster is None:
        problem = "this server does not belong to a cluster; to try one: memql cluster start"
        exit_with_problems([problem], ExitCode.USAGE)
    return cluster


# Output


def _print_status(cluster: dict[str, Any]) -> None:
    from rich.filesize import decimal

    members = cluster["etcdMembers"]
    running = [member for member in members if member["version"]]
    leader = next((member["address"] for member in running if member["isLeader"]), "none")
    typer.echo(
        f"cluster  {cluster['name']}: {cluster['state'].lower()}, "
        f"{cluster['shardCount'] - cluster['unownedShards']} of {cluster['shardCount']} shards have an owner\n"
        f"leader   {cluster['leader'] or 'none'}"
    )
    size = max((member["databaseSize"] for member in running), default=0)
    milliseconds = "no response" if cluster["etcdMilliseconds"] is None else f"{cluster['etcdMilliseconds']:.1f} ms"
    typer.echo(
        f"etcd     {len(running)} of {len(members)} members, leader {leader}, {milliseconds}, {decimal(int(size))}\n"
    )
    if cluster["nodes"]:
        print_rows([_to_row(node) for node in cluster["nodes"]], "table")
    for problem in cluster["problems"]:
        typer.echo(f"\nproblem  {problem['message']}\n         {problem['hint']}")


def _to_row(node: dict[str, Any]) -> dict[str, Any]:
    from rich.filesize import decimal

    return {
        "node": node["name"],
        "state": node["state"].lower(),
        "shards": node["ownedShards"],
        "tenants": node["openTenants"],
        "memory": decimal(int(node["memory"])),
        "disk free": decimal(int(node["freeDisk"])),
        "version": node["version"],
        "url": node["url"],
    }
