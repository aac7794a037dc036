import { kindStyle } from "../domain/kinds";
import itemStyles from "../ui/item.module.css";
import styles from "./drawing.module.css";
import { useLabels } from "./useLabels";
import { text } from "./text";

/** A label in the look of its nodes. `color` replaces that of the label. */
export function LabelTag({ label, count, color }: { label: string; count?: number; color?: string }) {
  const { colorOf } = useLabels();
  return (
    <span className={styles.tag} style={{ color: color ?? colorOf(label) }}>
      <span>
        {label || text.noLabel} {count !== undefined && <small>{count.toLocaleString()}</small>}
      </span>
    </span>
  );
}

/** The letter of a label in the colour of its nodes. */
export function NodeMark({ label }: { label: string }) {
  const name = label || text.noLabel;
  return (
    <span
      className={itemStyles.mark}
      style={{ color: useLabels().colorOf(label) }}
      role="img"
      aria-label={name}
      title={name}
    >
      {kindStyle(label).letter}
    </span>
  );
}
