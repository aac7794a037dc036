import { useState, type ReactNode } from "react";
import type { ItemRelationsQuery, ShownItemFragment } from "../../api/operations";
import { ItemRelations } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { ClaimsButton } from "../../claims/NodeClaims";
import { CLAIM_KIND, selectClaimsAbout, selectClaimsOf } from "../../domain/claims";
import { isOwnKind, itemTitle, kindStyle, typeName } from "../../domain/kinds";
import { propertyLabel, propertyNames } from "../../domain/properties";
import { relationLabel } from "../../domain/relationLabel";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { ItemLink, ItemRow } from "../../ui/Item";
import { Section } from "../../ui/Page";
import { propertyValue } from "../../ui/propertyValue";
import { ErrorPanel, Skeleton } from "../../ui/States";
import styles from "./item.module.css";
import { text } from "./text";

type Group = ShownItemFragment["relationCounts"][number];
type Edge = NonNullable<ItemRelationsQuery["item"]>["relations"]["nodes"][number];

const PAGE_SIZE = 20;
/** Groups of an own node that are open at first. Each takes a request. */
const MAX_OPEN_GROUPS = 6;

/** Relations that the page of a kind shows in another place, such as the tasks of a goal. */
const SHOWN: Readonly<Record<string, string[]>> = {
  Entity: ["SUBJECT IN", "MENTIONS IN"],
  Goal: ["PART_OF IN", "PART_OF OUT", "DEPENDS_ON OUT"],
  Task: ["PART_OF OUT", "DEPENDS_ON OUT", "USES OUT"],
  Insight: ["CONTRADICTS IN"],
};

function isShownElsewhere({ kind, direction, otherKind }: Group, item: ShownItemFragment): boolean {
  return (
    kind === "DERIVED_FROM" ||
    kind === "ANSWERED_FROM" ||
    otherKind === CLAIM_KIND ||
    Boolean(SHOWN[item.kind]?.includes(`${kind} ${direction}`))
  );
}

interface RelationsProps {
  item: ShownItemFragment;
  /** Read as this user. */
  user?: string;
  /** Whether each relation leads to its claims. */
  showsClaims?: boolean;
}

/** The relations of an item in groups, which are read when they are opened. */
export function Relations({ item, user, showsClaims }: RelationsProps) {
  const groups = item.relationCounts.filter((group) => !isShownElsewhere(group, item));
  if (!groups.length) return null;
  return (
    <Section title={text.relations}>
      <div className={styles.groups}>
        {groups.map((group, index) => (
          <RelationGroup
            key={[item.id, group.kind, group.direction, group.otherKind].join()}
            item={item}
            group={group}
            user={user}
            showsClaims={showsClaims}
            startsOpen={isOwnKind(item.kind) && index < MAX_OPEN_GROUPS && group.kind !== "SAME_AS"}
          />
        ))}
      </div>
    </Section>
  );
}

interface GroupProps extends RelationsProps {
  group: Group;
}

function RelationGroup({ group, startsOpen, ...props }: GroupProps & { startsOpen: boolean }) {
  const { kind, direction, otherKind, count } = group;
  const [isOpen, setOpen] = useState(startsOpen);
  return (
    <details open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        {direction === "IN" && "← "}
        {relationLabel(kind)}
        {direction === "OUT" && " →"}{" "}
        <span className={styles.muted}>
          {count.toLocaleString()}{" "}
          {!isOwnKind(otherKind) && (count === 1 ? otherKind : kindStyle(otherKind).plural)}
        </span>
      </summary>
      {isOpen && <RelationList group={group} {...props} />}
    </details>
  );
}

function RelationList({
  item,
  group: { kind, direction, otherKind },
  user,
  showsClaims = false,
}: GroupProps) {
  const claims = selectClaimsAbout(item.id, kind);
  const variables = {
    id: item.id,
    direction,
    kinds: [kind],
    where: { other: { kind: { eq: otherKind } } },
    claims: showsClaims ? { ...claims, kind: { eq: CLAIM_KIND } } : undefined,
    countsClaims: showsClaims,
    ...useReadTime(),
  };
  const relations = usePages(ItemRelations, variables, {
    user,
    size: PAGE_SIZE,
    connection: (page) => page.item?.relations,
  });
  if (relations.error) return <ErrorPanel error={relations.error} onRetry={() => void relations.refetch()} />;
  if (!relations.first) return <Skeleton />;
  const isOwn = kind !== "MENTIONS" && (isOwnKind(item.kind) || isOwnKind(otherKind));
  return (
    <>
      {isOwn ? (
        <RelationTable
          edges={relations.rows}
          renderClaims={(other) => (
            <ClaimsButton
              node={item}
              where={{ and: [claims, selectClaimsOf(other.id)] }}
              count={other.claims?.totalCount}
              name={itemTitle(other)}
            />
          )}
        />
      ) : (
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
      )}
      {relations.hasNextPage && (
        <Button isPending={relations.isFetchingNextPage} onPress={() => void relations.fetchNextPage()}>
          {text.more}
        </Button>
      )}
    </>
  );
}

interface RelationTableProps {
  edges: readonly Edge[];
  renderClaims: (other: Edge["other"]) => ReactNode;
}

/** Relations of the tenant's own data, with their properties as columns: the lines of an order. */
function RelationTable({ edges, renderClaims }: RelationTableProps) {
  const rows = edges.map(({ node: { id, weight, properties }, other }) => ({
    id,
    other,
    properties: { ...(weight !== 1 && { weight }), ...(properties as object) } as Record<string, unknown>,
  }));
  const names = propertyNames(rows);
  const isNumber = (name: string) =>
    rows.some(({ properties }) => typeof properties[name] === "number") || undefined;
  return (
    <div className={styles.relationTable}>
      <table>
        <thead>
          <tr>
            <th scope="col">{[...new Set(rows.map(({ other }) => typeName(other)))].join(", ")}</th>
            {names.map((name) => (
              <th key={name} scope="col" data-number={isNumber(name)}>
                {propertyLabel(name)}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ id, other, properties }) => (
            <tr key={id}>
              <td>
                <div className={styles.farEnd}>
                  <ItemLink item={other} />
                  {renderClaims(other)}
                </div>
              </td>
              {names.map((name) => (
                <td key={name} data-number={isNumber(name)}>
                  {propertyValue(properties[name])}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
