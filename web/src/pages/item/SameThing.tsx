import { useRead } from "../../api/hooks";
import { ItemRelations, NodeFacts as NodeFactsQuery, type ShownItemFragment } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { isOwnKind, typeName } from "../../domain/kinds";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { ItemLink, ItemRow } from "../../ui/Item";
import { Section } from "../../ui/Page";
import { ErrorPanel } from "../../ui/States";
import styles from "./item.module.css";
import { text } from "./text";

const PAGE_SIZE = 20;

/** The node of the tenant's own that an entity names. */
export function EntityNode({ entity }: { entity: ShownItemFragment }) {
  const read = useRead(
    ItemRelations,
    { id: entity.id, direction: "OUT", kinds: ["SAME_AS"], first: PAGE_SIZE, ...useReadTime() },
    {
      isEnabled: entity.relationCounts.some(
        ({ kind, otherKind }) => kind === "SAME_AS" && isOwnKind(otherKind),
      ),
    },
  );
  if (read.error) return <ErrorPanel error={read.error} onRetry={() => void read.refetch()} />;
  return read.data?.item?.relations.nodes
    .filter(({ other }) => isOwnKind(other.kind))
    .map(({ node, other }) => (
      <p key={node.id} className={styles.notice}>
        {text.sameAs(typeName(other))} <ItemLink item={other} />
      </p>
    ));
}

/** The facts whose subject or object is an entity that names this node. */
export function NodeFacts({ id }: { id: string }) {
  const read = usePages(
    NodeFactsQuery,
    { id, ...useReadTime() },
    { size: PAGE_SIZE, connection: ({ items }) => items },
  );
  if (read.error) return <ErrorPanel error={read.error} onRetry={() => void read.refetch()} />;
  if (!read.rows.length) return null;
  return (
    <Section title={text.facts}>
      <ul className={styles.list}>
        {read.rows.map((fact) => (
          <ItemRow key={fact.id} item={fact}>
            <span>{fact.owner}</span>
          </ItemRow>
        ))}
      </ul>
      {read.hasNextPage && <Button onPress={() => void read.fetchNextPage()}>{text.more}</Button>}
    </Section>
  );
}
