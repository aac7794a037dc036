import type { ReactNode } from "react";
import type { AuditLineFragment, ChangedNodeFragment } from "../../api/operations";
import { inPartition, TenantContext, useTenant } from "../../api/tenant";
import { mainChange } from "../../domain/auditSubject";
import { itemTitle } from "../../domain/kinds";
import { propertyLabel } from "../../domain/properties";
import type { Difference } from "../../domain/versions";
import { KindMark } from "../../ui/Item";
import { Time } from "../../ui/Time";
import { WordDiff } from "../../ui/WordDiff";
import { AuditDetails } from "./AuditDetails";
import styles from "./audit.module.css";
import { text } from "./text";

interface AuditRowProps {
  record: AuditLineFragment;
  /** The items and relations of the lines, by id. */
  subjects: ReadonlyMap<string, ChangedNodeFragment>;
  /** The corrected values to show in the line. */
  differences: readonly Difference[];
  isOpen: boolean;
  isUndone: boolean;
  onToggle: () => void;
}

/** A record in a line, with its changes below if it is open. */
export function AuditRow({ record, subjects, differences, isOpen, isUndone, onToggle }: AuditRowProps) {
  const { recordedAt, actor, command, reason, undonePositions, changes } = record;
  const tenant = inPartition(useTenant(), record.partition ?? undefined);
  const change = mainChange(changes);
  const subject = subjects.get(change?.id ?? "");
  // A new text takes the place of the title, and says what the other new values of a fact would repeat.
  const rewording = differences.find(({ name }) => name === "text");
  const title = rewording && <WordDiff before={rewording.before} after={rewording.after} />;
  return (
    <li className={styles.record} data-open={isOpen || undefined}>
      <button type="button" data-entry className={styles.line} aria-expanded={isOpen} onClick={onToggle}>
        <Time value={recordedAt} />
        <span className={styles.actor}>{actor}</span>
        <span>
          {text.commands[command] ?? command}
          {undonePositions.length > 0 && ` ${text.undid(undonePositions)}`}
        </span>
        <span className={styles.subject}>
          <span className={styles.text}>
            {subject ? <Subject node={subject} title={title} /> : (title ?? change?.name ?? change?.id)}
            {changes.length > 1 && <span className={styles.muted}> {text.more(changes.length - 1)}</span>}
          </span>
          {!rewording &&
            differences.map(({ name, before, after }) => (
              <span key={name} className={styles.text}>
                <span className={styles.muted}>{propertyLabel(name)}</span>{" "}
                <WordDiff before={before} after={after} />
              </span>
            ))}
          {reason && <q className={styles.muted}>{reason}</q>}
          {isUndone && <span className={styles.undone}>{text.wasUndone}</span>}
        </span>
      </button>
      {isOpen && (
        <TenantContext value={tenant}>
          <AuditDetails record={record} />
        </TenantContext>
      )}
    </li>
  );
}

function Subject({ node, title }: { node: ChangedNodeFragment; title: ReactNode }) {
  if ("relationKind" in node)
    return (
      <>
        {itemTitle(node.source)} <code>{node.relationKind}</code> {itemTitle(node.target)}
      </>
    );
  return (
    <>
      <KindMark kind={node.kind} /> {title ?? itemTitle(node)}
    </>
  );
}
