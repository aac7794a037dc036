import type { LegendEntry } from "./colors";
import styles from "./graph.module.css";

/** What the colours of a picture mean, and how many items it has. */
export function GraphLegend({ entries, size }: { entries: readonly LegendEntry[]; size: string }) {
  return (
    <footer className={styles.legend}>
      {entries.map(({ key, label, color }) => (
        <span key={key}>
          <i style={{ background: color }} /> {label}
        </span>
      ))}
      <span className={styles.size}>{size}</span>
    </footer>
  );
}
