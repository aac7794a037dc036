import type { DoubtsFragment } from "../api/operations";
import styles from "./item.module.css";

/** Marks a fact that a later sentence may have outdated. The page of the fact has the details. */
export function DoubtMark({ fact: { possiblyOutdatedBy } }: { fact: DoubtsFragment }) {
  if (!possiblyOutdatedBy.length) return null;
  return (
    <span className={styles.doubt} title={possiblyOutdatedBy.map(({ text }) => text).join("\n")}>
      possibly outdated
    </span>
  );
}
