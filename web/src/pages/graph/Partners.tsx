import type { GraphNode } from "./edges";
import styles from "./graph.module.css";

interface PartnersProps {
  partners: readonly GraphNode[];
  /** ID of the one that gets the focus: the reader has returned from its sentences. */
  focused?: string;
  onSelect: (id: string) => void;
}

/** The entities with which one is named together, as buttons that show the sentences. */
export function Partners({ partners, focused, onSelect }: PartnersProps) {
  return (
    <ul className={styles.partners}>
      {partners.map(({ id, label }) => (
        <li key={id}>
          <button type="button" autoFocus={id === focused} onClick={() => onSelect(id)}>
            {label || id}
          </button>
        </li>
      ))}
    </ul>
  );
}
