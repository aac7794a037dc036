import { Route, X } from "lucide-react";
import { useRead } from "../../api/hooks";
import { GraphItem } from "../../api/operations";
import { CLAIM_KIND } from "../../domain/claims";
import { kindStyle, PLAIN_KIND } from "../../domain/kinds";
import { formatProperty, propertyLabel } from "../../domain/properties";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { ItemLink } from "../../ui/Item";
import { Loaded } from "../../ui/States";
import { relationName } from "./GraphFilter";
import styles from "./graph.module.css";
import { text } from "./text";

export interface NodePanelProps {
  id: string;
  isExpanded: boolean;
  onToggle: () => void;
  onStartPath: () => void;
  onClose: () => void;
}

/** The selected item: its text, and how many relations it has before they are shown. */
export function NodePanel({ id, isExpanded, onToggle, onStartPath, onClose }: NodePanelProps) {
  const read = useRead(GraphItem, { id, ...useReadTime() });
  return (
    <Loaded read={read}>
      {({ item }) => {
        if (!item) return null;
        const groups = item.relationCounts.filter(({ otherKind }) => otherKind !== CLAIM_KIND);
        const total = groups.reduce((sum, { count }) => sum + count, 0);
        return (
          <>
            <div className={styles.heading}>
              <ItemLink item={item} />
              <Button emphasis="quiet" aria-label={text.close} onPress={onClose}>
                <X size={16} aria-hidden />
              </Button>
            </div>
            {item.__typename === "CustomItem" && (
              <ul>
                {Object.entries(item.properties as Record<string, unknown>).map(([name, value]) => (
                  <li key={name}>
                    {propertyLabel(name)}: {formatProperty(value)}
                  </li>
                ))}
              </ul>
            )}
            {total === 0 && <p>{text.noNeighbours}</p>}
            <table className={styles.counts} aria-label={text.neighbours}>
              <tbody>
                {groups.map(({ kind, direction, otherKind, count }) => (
                  <tr key={`${kind} ${direction} ${otherKind}`}>
                    <td>{count.toLocaleString()}</td>
                    <td>
                      {direction === "OUT" ? `${relationName(kind)} →` : `← ${relationName(kind)}`}{" "}
                      {otherKind !== PLAIN_KIND && kindStyle(otherKind).plural}
                    </td>
                  </tr>
                ))}
              </tbody>
            </table>
            <div className={styles.buttons}>
              {(total > 0 || isExpanded) && (
                <Button emphasis="primary" onPress={onToggle}>
                  {isExpanded ? text.hideNeighbours : text.showNeighbours(total)}
                </Button>
              )}
              <Button onPress={onStartPath}>
                <Route size={14} aria-hidden /> {text.startPath}
              </Button>
            </div>
          </>
        );
      }}
    </Loaded>
  );
}
