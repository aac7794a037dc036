import { useState } from "react";
import type { ShownItemFragment } from "../../api/operations";
import { ItemRelations } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { kindStyle } from "../../domain/kinds";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { ItemRow } from "../../ui/Item";
import { Section } from "../../ui/Page";
import { ErrorPanel, Skeleton } from "../../ui/States";
import styles from "./item.module.css";
import { relationLabel } from "./relationLabel";
import { text } from "./text";

type Group = ShownItemFragment["relationCounts"][number];

const PAGE_SIZE = 20;

/** Relations that the page of a kind shows in another place, such as the tasks of a goal. */
const SHOWN: Readonly<Record<string, string[]>> = {
  Entity: ["SUBJECT IN", "MENTIONS IN"],
  Goal: ["PART_OF IN", "PART_OF OUT", "DEPENDS_ON OUT"],
  Task: ["PART_OF OUT", "DEPENDS_ON OUT", "USES OUT"],
  Insight: ["CONTRADICTS IN"],
};

function isShownElsewhere({ kind, direction }: Group, item: ShownItemFragment): boolean {
  return (
    kind === "DERIVED_FROM" ||
    kind === "ANSWERED_FROM" ||
    Boolean(SHOWN[item.kind]?.includes(`${kind} ${direction}`))
  );
}

/** The relations of an item in groups, which are read when they are opened. */
export function Relations({ item }: { item: ShownItemFragment }) {
  const groups = item.relationCounts.filter((group) => !isShownElsewhere(group, item));
  if (!groups.length) return null;
  return (
    <Section title={text.relations}>
      <div className={styles.groups}>
        {groups.map((group) => (
          <RelationGroup key={Object.values(group).join()} id={item.id} group={group} />
        ))}
      </div>
    </Section>
  );
}

function RelationGroup({ id, group }: { id: string; group: Group }) {
  const { kind, direction, otherKind, count } = group;
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        {direction === "IN" && "← "}
        {relationLabel(kind)}
        {direction === "OUT" && " →"}{" "}
        <span className={styles.muted}>
          {count.toLocaleString()} {count === 1 ? otherKind : kindStyle(otherKind).plural}
        </span>
      </summary>
      {isOpen && <RelationList id={id} group={group} />}
    </details>
  );
}

function RelationList({ id, group: { kind, direction, otherKind } }: { id: string; group: Group }) {
  const variables = {
    id,
    direction,
    kinds: [kind],
    where: { other: { kind: { eq: otherKind } } },
    ...useReadTime(),
  };
  const relations = usePages(ItemRelations, variables, {
    size: PAGE_SIZE,
    connection: ({ item }) => item?.relations,
  });
  if (relations.error) return <ErrorPanel error={relations.error} onRetry={() => void relations.refetch()} />;
  if (!relations.first) return <Skeleton />;
  return (
    <>
      <ul className={styles.list}>
        {relations.rows.map(({ node: { id: relationId, weight }, other }) => (
          <ItemRow key={relationId} item={other}>
            {weight !== 1 && (
              <span>
                {text.weight} {weight.toFixed(2)}
              </span>
            )}
          </ItemRow>
        ))}
      </ul>
      {relations.hasNextPage && (
        <Button isPending={relations.isFetchingNextPage} onPress={() => void relations.fetchNextPage()}>
          {text.more}
        </Button>
      )}
    </>
  );
}
