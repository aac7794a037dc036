import type { ReactNode } from "react";
import type { AuditLineFragment, ChangedNodeFragment } from "../../api/operations";
import { inPartition, TenantContext, useTenant } from "../../api/tenant";
import { describeRecord, mainChange } from "../../domain/auditSubject";
import { itemTitle, typeName } from "../../domain/kinds";
import { principalName } from "../../domain/principals";
import { propertyLabel } from "../../domain/properties";
import { versionDifferences } from "../../domain/versions";
import { KindMark } from "../../ui/Item";
import { Time } from "../../ui/Time";
import { WordDiff } from "../../ui/WordDiff";
import { AuditDetails } from "./AuditDetails";
import styles from "./audit.module.css";
import { text } from "./text";

/** Changed values in a line. The open record has all. */
const MAX_DIFFERENCES = 4;

interface AuditRowProps {
  record: AuditLineFragment;
  isOpen: boolean;
  isUndone: boolean;
  onToggle: () => void;
}

/** A record in a line, with its changes below if it is open. */
export function AuditRow({ record, isOpen, isUndone, onToggle }: AuditRowProps) {
  const { recordedAt, actor, command, reason, undonePositions, itemChanges, changes, counts } = record;
  const tenant = inPartition(useTenant(), record.partition ?? undefined);
  const change = mainChange([...itemChanges, ...changes]);
  const { node: subject, before } = change ?? {};
  const differences = subject && before && !isOpen ? versionDifferences(before, subject) : [];
  // The name of a command tells what a single change is, but that of a statement doesn't.
  const hasSummary =
    counts.length > 1 || counts.some(({ count }) => count > 1) || (command === "memqlWrite" && !before);
  // A new text takes the place of the title, and says what the other new values of a fact would repeat.
  const rewording = differences.find(({ name }) => name === "text");
  const title = rewording && <WordDiff before={rewording.before} after={rewording.after} />;
  return (
    <li className={styles.record} data-open={isOpen || undefined}>
      <button type="button" data-entry className={styles.line} aria-expanded={isOpen} onClick={onToggle}>
        <Time value={recordedAt} />
        <span className={styles.actor}>{principalName(actor)}</span>
        <span className={styles.command}>
          {record.operation ?? text.commands[command] ?? command}
          {undonePositions.length > 0 && ` ${text.undid(undonePositions)}`}
        </span>
        <span className={styles.subject}>
          <span className={styles.text}>
            {subject ? <Subject node={subject} title={title} /> : (title ?? change?.name ?? change?.id)}
          </span>
          {!rewording &&
            differences.slice(0, MAX_DIFFERENCES).map(({ name, before, after }) => (
              <span key={name} className={styles.text}>
                <span className={styles.muted}>{propertyLabel(name)}</span>{" "}
                <WordDiff before={before} after={after} />
              </span>
            ))}
          {!rewording && differences.length > MAX_DIFFERENCES && (
            <span className={styles.muted}>{text.more(differences.length - MAX_DIFFERENCES)}</span>
          )}
          {reason && <q className={styles.muted}>{reason}</q>}
          {isUndone && <span className={styles.undone}>{text.wasUndone}</span>}
          {hasSummary && <span className={styles.counts}>{describeRecord(counts)}</span>}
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
      <KindMark kind={typeName(node)} /> {title ?? itemTitle(node)}
    </>
  );
}
