import { use } from "react";
import { valueText } from "../../../domain/csv";
import { itemTitle } from "../../../domain/kinds";
import { KindMark } from "../../../ui/Item";
import { Time } from "../../../ui/Time";
import { itemLink } from "../itemLinks";
import { RelationEndsContext } from "./relationEnds";
import styles from "./results.module.css";
import { isItemId, isNode, isRelation, nodeText } from "./values";

/** A value of a result. Items are links to their pages. `type` is that of the column. */
export function Value({ value, type }: { value: unknown; type: string }) {
  if (value === null || value === undefined) return <span className={styles.null}>null</span>;
  if (type.startsWith("datetime") && typeof value === "string") return <Time value={value} />;
  if (isItemId(value)) return <ItemIdLink id={value} />;
  if (isRelation(value))
    return (
      <span className={styles.relation}>
        <RelationEnd id={value.source} /> <code>{value.kind} →</code> <RelationEnd id={value.target} />
      </span>
    );
  if (isNode(value))
    return (
      <a {...itemLink(value.id)} className={styles.node}>
        <KindMark kind={value.kind} /> <span>{nodeText(value)}</span>
      </a>
    );
  if (type === "path" && typeof value === "object" && "nodes" in value)
    return <Value value={value.nodes} type="" />;
  if (
    Array.isArray(value) &&
    value.some((member) => isNode(member) || isRelation(member) || isItemId(member))
  )
    return (
      <span className={styles.members}>
        {value.map((member, index) => (
          <Value key={index} value={member} type="" />
        ))}
      </span>
    );
  return Array.isArray(value) && value.every((member) => typeof member !== "object")
    ? value.map(valueText).join(", ")
    : valueText(value);
}

/** The item at an end of a relation; its ID while it is read, or if it can't be. */
function RelationEnd({ id }: { id: string }) {
  const item = use(RelationEndsContext)
    ?.filter((node) => node !== null && "kind" in node)
    .find((node) => node.id === id);
  if (!item) return <ItemIdLink id={id} />;
  return (
    <a {...itemLink(id)} className={styles.node} title={itemTitle(item)}>
      <KindMark kind={item.kind} /> <span>{itemTitle(item)}</span>
    </a>
  );
}

function ItemIdLink({ id }: { id: string }) {
  return (
    <a {...itemLink(id)} className={styles.id} title={id}>
      {id.slice(0, id.indexOf("_"))}…{id.slice(-6)}
    </a>
  );
}
