import { useQuery } from "@tanstack/react-query";
import { unwrap, type ApiError } from "../../api/errors";
import { ChangeClusterNode, ClusterState, type ClusterStateQuery } from "../../api/operations";
import { request, THIS_NODE } from "../../api/request";
import { formatBytes } from "../../domain/bytes";
import { CodeText } from "../../ui/CodeText";
import { Page, Section } from "../../ui/Page";
import { Empty, Loaded } from "../../ui/States";
import { ConfirmButton } from "../../ui/ConfirmButton";
import styles from "./operate.module.css";
import { Table } from "./Table";
import { TenantNodes } from "./TenantNodes";
import { text } from "./text";

type Cluster = NonNullable<ClusterStateQuery["cluster"]>;
type Node = Cluster["nodes"][number];

const REFRESH_MS = 2_000;

/** The nodes of the cluster, etcd, and what is wrong. */
export function ClusterPage() {
  // The node that serves the page responds itself, also if the cluster is not available.
  const read = useQuery<ClusterStateQuery, ApiError>({
    queryKey: [ClusterState.name],
    queryFn: ({ signal }) => request(ClusterState, {}, undefined, signal, THIS_NODE),
    refetchInterval: REFRESH_MS,
  });
  const refresh = () => read.refetch();
  return (
    <Page title={text.cluster}>
      <Loaded read={read} lines={8}>
        {({ cluster }) =>
          cluster ? <Overview cluster={cluster} refresh={refresh} /> : <Empty title={text.noCluster} />
        }
      </Loaded>
    </Page>
  );
}

function Overview({ cluster, refresh }: { cluster: Cluster; refresh: () => Promise<unknown> }) {
  const { state, shardCount, unownedShards, etcdMilliseconds } = cluster;
  return (
    <div className={styles.panel}>
      <dl className={styles.facts}>
        <div>
          <dt>{text.state}</dt>
          <dd>{text.clusterStates[state]}</dd>
        </div>
        <div>
          <dt>{text.shards}</dt>
          <dd>{text.shardsWithOwner(shardCount - unownedShards, shardCount)}</dd>
        </div>
        <div>
          <dt>{text.leader}</dt>
          <dd>{cluster.leader ?? text.noOwner}</dd>
        </div>
        <div>
          <dt>{text.etcd}</dt>
          <dd>{etcdMilliseconds === null ? text.noResponse : text.milliseconds(etcdMilliseconds)}</dd>
        </div>
      </dl>
      {cluster.problems.length > 0 && (
        <Section title={text.problems}>
          <ul className={styles.problems}>
            {cluster.problems.map(({ message, hint }) => (
              <li key={message}>
                <strong>{message}</strong>
                <p>
                  <CodeText>{hint}</CodeText>
                </p>
              </li>
            ))}
          </ul>
        </Section>
      )}
      <Section title={text.nodes}>
        <Table
          label={text.nodes}
          columns={[
            text.node,
            text.state,
            text.shards,
            text.openTenants,
            text.memory,
            text.freeDisk,
            text.version,
          ]}
          hasActions
        >
          {cluster.nodes.map((node) => (
            <tr key={node.name}>
              <th scope="row">
                {node.name}
                <small>{node.url}</small>
              </th>
              <td data-problem={["LOST", "STOPPED"].includes(node.state) || undefined}>
                {text.nodeStates[node.state]}
              </td>
              <td>{node.ownedShards}</td>
              <td>{node.openTenants}</td>
              <td>{formatBytes(node.memory)}</td>
              <td>{formatBytes(node.freeDisk)}</td>
              <td>{node.version}</td>
              <td className={styles.rowActions}>
                <NodeAction node={node} refresh={refresh} />
              </td>
            </tr>
          ))}
        </Table>
      </Section>
      <TenantNodes nodes={cluster.nodes.filter((node) => node.state === "SERVING").map(({ name }) => name)} />
      <Section title={text.members}>
        <Table label={text.members} columns={[text.address, text.state, text.size, text.version]}>
          {cluster.etcdMembers.map(({ address, version, isLeader, databaseSize }) => (
            <tr key={address}>
              <th scope="row">{address}</th>
              <td data-problem={!version || undefined}>
                {version ? (isLeader ? text.leader : text.follower) : text.noResponse}
              </td>
              <td>{databaseSize !== null && formatBytes(databaseSize)}</td>
              <td>{version}</td>
            </tr>
          ))}
        </Table>
      </Section>
    </div>
  );
}

/** What an administrator can do with a node in its present state. */
function NodeAction({ node: { name, state }, refresh }: { node: Node; refresh: () => Promise<unknown> }) {
  const { action, label, title, explanation } =
    state === "SERVING"
      ? ({ action: "DRAIN", label: text.drain, title: text.drainTitle, explanation: text.drainText } as const)
      : state === "DRAINING" || state === "DRAINED"
        ? ({
            action: "RESUME",
            label: text.resume,
            title: text.resumeTitle,
            explanation: text.resumeText,
          } as const)
        : ({
            action: "REMOVE",
            label: text.removeNode,
            title: text.removeNodeTitle,
            explanation: text.removeNodeText,
          } as const);
  return (
    <ConfirmButton
      label={label}
      title={title(name)}
      onConfirm={async () => {
        const variables = { input: { name, action } };
        const result = await request(ChangeClusterNode, variables, undefined, undefined, THIS_NODE);
        unwrap(result.changeClusterNode);
        await refresh();
      }}
    >
      <p>{explanation}</p>
    </ConfirmButton>
  );
}
