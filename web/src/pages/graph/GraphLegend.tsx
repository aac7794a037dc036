import { LabelTag } from "../../drawing/LabelTag";
import type { LegendEntry } from "./colors";
import styles from "./graph.module.css";
import { text } from "./text";

interface GraphLegendProps {
  entries: readonly LegendEntry[];
  size: string;
  /** Whether the picture has lines between entities that are named together, which differ from its arrows. */
  hasCoMentions?: boolean;
}

/** What the colours and lines of a picture mean, and how many items it has. */
export function GraphLegend({ entries, size, hasCoMentions }: GraphLegendProps) {
  return (
    <footer className={styles.legend}>
      {entries.map(({ key, ...entry }) => (
        <LabelTag key={key} {...entry} />
      ))}
      {hasCoMentions && (
        <>
          <span>
            <svg className={styles.arrow} viewBox="0 0 22 8" aria-hidden>
              <path d="M0 3h15V0l7 4-7 4V5H0z" />
            </svg>{" "}
            {text.lines.fact}
          </span>
          <span>
            <svg className={styles.line} viewBox="0 0 22 8" aria-hidden>
              <path d="M0 3.3h22v1.4H0z" />
            </svg>{" "}
            {text.lines.coMention}
          </span>
        </>
      )}
      <span className={styles.size}>{size}</span>
    </footer>
  );
}
