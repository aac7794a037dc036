import { Route, X } from "lucide-react";
import type { ReactNode } from "react";
import { useRead } from "../../api/hooks";
import { EntityProfile } from "../../api/operations";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { ItemLink } from "../../ui/Item";
import { Profile } from "../../ui/Profile";
import { Loaded } from "../../ui/States";
import styles from "./graph.module.css";
import type { NodePanelProps } from "./NodePanel";
import { text } from "./text";

/** The selected entity in a graph of facts: its profile, which also has the facts that lead to no other entity. */
export function EntityPanel({
  id,
  isExpanded,
  onToggle,
  onStartPath,
  onClose,
  onShowMemories,
  partners,
}: NodePanelProps & { onShowMemories: () => void; partners: ReactNode }) {
  const read = useRead(EntityProfile, { id, ...useReadTime() });
  return (
    <Loaded read={read}>
      {({ entity }) =>
        entity && (
          <>
            <div className={styles.heading}>
              <ItemLink item={entity} />
              <Button emphasis="quiet" aria-label={text.close} onPress={onClose}>
                <X size={16} aria-hidden />
              </Button>
            </div>
            <div className={styles.buttons}>
              <Button emphasis="primary" onPress={onToggle}>
                {isExpanded ? text.hideConnections : text.showConnections}
              </Button>
              <Button onPress={onShowMemories}>{text.showMemories}</Button>
              <Button onPress={onStartPath}>
                <Route size={14} aria-hidden /> {text.startPath}
              </Button>
            </div>
            {partners && (
              <section aria-label={text.partners}>
                <p className={styles.caption}>{text.partners}</p>
                {partners}
              </section>
            )}
            <Profile sections={entity.profile.sections} isBrief />
          </>
        )
      }
    </Loaded>
  );
}
