import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { ItemSummaryFragment } from "../api/operations";
import { isOwnKind, itemTitle, kindStyle, typeName } from "../domain/kinds";
import { Time } from "./Time";
import styles from "./item.module.css";

/** The letter of a kind on its colour. */
export function KindMark({ kind }: { kind: string }) {
  const { letter, color } = kindStyle(kind);
  return (
    <span
      className={styles.mark}
      style={{ color: `var(${color})` }}
      role="img"
      aria-label={kind}
      title={kind}
    >
      {letter}
    </span>
  );
}

/** A link to the page of an item, with its kind and text. */
export function ItemLink({ item, children }: { item: ItemSummaryFragment; children?: ReactNode }) {
  return (
    <Link to="/item/$id" params={{ id: item.id }} className={styles.link}>
      <KindMark kind={typeName(item)} />
      <span>{children ?? itemTitle(item)}</span>
    </Link>
  );
}

/** A line of a list: the item, who wrote it, and a time: if no other is given, since when it is valid. */
export function ItemRow({
  item,
  time = item.validFrom,
  children,
}: {
  item: ItemSummaryFragment;
  time?: string | null;
  children?: ReactNode;
}) {
  const author = "author" in item ? item.author : null;
  return (
    <li className={styles.row} data-retired={item.retiredAt ? "" : undefined}>
      <ItemLink item={item} />
      <span className={styles.meta}>
        {children}
        {item.sharedBy && <span>shared by {item.sharedBy}</span>}
        {author && <span>{author}</span>}
        {isOwnKind(item.kind) && <span>{typeName(item)}</span>}
        {time && <Time value={time} />}
      </span>
    </li>
  );
}

export function ItemList({ items }: { items: readonly ItemSummaryFragment[] }) {
  return (
    <ul className={styles.list}>
      {items.map((item) => (
        <ItemRow key={item.id} item={item} />
      ))}
    </ul>
  );
}
