import type { ReactNode } from "react";
import type { ChangedNodeFragment } from "../api/operations";
import { itemTitle } from "../domain/kinds";
import { ItemLink } from "../ui/Item";
import styles from "./curation.module.css";

interface ChangeLine {
  /** What happens to the item or relation. */
  label: string;
  /** Null if it is created. */
  node: ChangedNodeFragment | null;
  /** Shown in the place of the item, or after it. */
  detail?: ReactNode;
}

/** A list of changes, each with its item, or the two items of its relation. */
export function ChangeList({ changes }: { changes: readonly ChangeLine[] }) {
  return (
    <ul className={styles.changes}>
      {changes.map(({ label, node, detail }, index) => (
        <li key={index}>
          <span className={styles.changeLabel}>{label}</span>
          <div className={styles.changeItem}>
            {node && <ChangedNode node={node} />}
            {detail && <div className={styles.detail}>{detail}</div>}
          </div>
        </li>
      ))}
    </ul>
  );
}

/** An item or a relation that a change is about. */
export function ChangedNode({ node }: { node: ChangedNodeFragment }) {
  if (!("relationKind" in node)) return <ItemLink item={node} />;
  return (
    <span className={styles.relation}>
      {itemTitle(node.source)} <code>{node.relationKind}</code> {itemTitle(node.target)}
    </span>
  );
}
