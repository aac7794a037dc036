import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { unwrap, type ApiError } from "../../api/errors";
import { ClusterTenants, MoveTenant, type ClusterTenantsQuery } from "../../api/operations";
import { request, THIS_NODE } from "../../api/request";
import { Select, TextField } from "../../ui/Field";
import { Section } from "../../ui/Page";
import { ConfirmButton } from "../../ui/ConfirmButton";
import styles from "./operate.module.css";
import { Table } from "./Table";
import { text } from "./text";

type Tenant = NonNullable<NonNullable<ClusterTenantsQuery["cluster"]>["tenants"]>[number];

const REFRESH_MS = 3_000;
const MAX_ROWS = 50;

/** The node of each tenant. `nodes` are those to which a tenant can be moved. */
export function TenantNodes({ nodes }: { nodes: readonly string[] }) {
  const [filter, setFilter] = useState("");
  const read = useQuery<ClusterTenantsQuery, ApiError>({
    queryKey: [ClusterTenants.name],
    queryFn: ({ signal }) => request(ClusterTenants, {}, undefined, signal, THIS_NODE),
    refetchInterval: REFRESH_MS,
  });
  const tenants = read.data?.cluster?.tenants;
  // If they can't be read, the problems of the cluster say why.
  if (!tenants?.length) return null;
  const move = async (name: string, node: string | null) => {
    unwrap(
      (await request(MoveTenant, { input: { name, node } }, undefined, undefined, THIS_NODE)).moveTenant,
    );
    await read.refetch();
  };
  const matches = tenants.filter(({ name }) => name.includes(filter.trim()));
  return (
    <Section title={text.clusterTenants}>
      {(tenants.length > MAX_ROWS || filter) && (
        <TextField label={text.findTenant(tenants.length, MAX_ROWS)} value={filter} onChange={setFilter} />
      )}
      <Table
        label={text.clusterTenants}
        columns={[text.tenant, text.shard, text.node, text.pinnedTo]}
        hasActions
      >
        {matches.slice(0, MAX_ROWS).map((tenant) => (
          <tr key={tenant.name}>
            <th scope="row">
              {tenant.tenant}
              {tenant.partition && `, ${text.partitionName(tenant.partition)}`}
            </th>
            <td>{tenant.shard}</td>
            <td data-problem={!tenant.node || undefined}>{tenant.node ?? text.noOwner}</td>
            <td>{tenant.pinnedNode}</td>
            <td className={styles.rowActions}>
              {tenant.pinnedNode && (
                <ConfirmButton
                  label={text.unpin}
                  title={text.unpinTitle(tenant.name)}
                  onConfirm={() => move(tenant.name, null)}
                >
                  <p>{text.unpinText}</p>
                </ConfirmButton>
              )}
              <MoveButton tenant={tenant} nodes={nodes} onMove={(node) => move(tenant.name, node)} />
            </td>
          </tr>
        ))}
      </Table>
    </Section>
  );
}

interface MoveButtonProps {
  tenant: Tenant;
  nodes: readonly string[];
  onMove: (node: string) => Promise<void>;
}

function MoveButton({ tenant, nodes, onMove }: MoveButtonProps) {
  const [choice, setChoice] = useState<string>();
  const node = nodes.find((name) => name === choice) ?? nodes.find((name) => name !== tenant.node);
  if (!node) return null;
  return (
    <ConfirmButton label={text.move} title={text.moveTitle(tenant.name)} onConfirm={() => onMove(node)}>
      <p>{text.moveText}</p>
      <Select
        label={text.node}
        options={Object.fromEntries(nodes.map((name) => [name, name]))}
        value={node}
        onChange={setChoice}
      />
    </ConfirmButton>
  );
}
