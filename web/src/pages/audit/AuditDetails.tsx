import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { useRead } from "../../api/hooks";
import { AuditChanges, type AuditedChangeFragment, type AuditLineFragment } from "../../api/operations";
import { inPartition, TenantContext, useTenant } from "../../api/tenant";
import { ChangedNode } from "../../curation/ChangeList";
import { UndoDialog } from "../../curation/UndoDialog";
import { versionDifferences } from "../../domain/versions";
import { useScope } from "../../shell/session";
import { Button } from "../../ui/Button";
import { Differences } from "../../ui/Differences";
import { Loaded } from "../../ui/States";
import styles from "./audit.module.css";
import { text } from "./text";

const PAGE_SIZE = 50;

/** What a record changed: each item and relation before and after it. */
export function AuditDetails({ record: line }: { record: AuditLineFragment }) {
  const { position, actor, partition, homePosition, counts } = line;
  const tenant = useTenant();
  const [offset, setOffset] = useState(0);
  const record = useRead(AuditChanges, { position, first: PAGE_SIZE, offset });
  const total = counts.reduce((sum, { count }) => sum + count, 0);
  const [isUndoing, setIsUndoing] = useState(false);
  const canUndo = useScope("WRITE");
  return (
    <div className={styles.details}>
      <Loaded read={record}>
        {({ audit: { nodes } }) => {
          const { statement = null, changes = [] } = nodes[0] ?? {};
          return (
            <>
              {statement && (
                <pre aria-label={text.statement} tabIndex={0}>
                  {statement}
                </pre>
              )}
              <ul className={styles.changes}>
                {changes.map((change, index) => (
                  <ChangeDetails key={index} change={change} />
                ))}
              </ul>
            </>
          );
        }}
      </Loaded>
      {total > PAGE_SIZE && (
        <p className={styles.footer}>
          <Button isDisabled={offset === 0} onPress={() => setOffset(offset - PAGE_SIZE)}>
            {text.previous}
          </Button>
          <Button isDisabled={offset + PAGE_SIZE >= total} onPress={() => setOffset(offset + PAGE_SIZE)}>
            {text.next}
          </Button>
          <span role="status">
            {text.shownChanges(offset + 1, Math.min(offset + PAGE_SIZE, total), total)}
          </span>
        </p>
      )}
      <p className={styles.footer}>
        {canUndo && <Button onPress={() => setIsUndoing(true)}>{text.undo}</Button>}
        <span className={styles.muted}>
          {text.position} {position}
          {partition && text.inJournal(partition)}
        </span>
        {actor && (
          <Link to="/audit" search={{ actor }}>
            {text.byActor} {actor}
          </Link>
        )}
      </p>
      {isUndoing && (
        // A copy is undone where its original is.
        <TenantContext value={homePosition ? inPartition(tenant, "home") : tenant}>
          <UndoDialog position={homePosition ?? position} onClose={() => setIsUndoing(false)} />
        </TenantContext>
      )}
    </div>
  );
}

function ChangeDetails({ change: { action, id, name, node, before } }: { change: AuditedChangeFragment }) {
  const differences = node && before ? versionDifferences(before, node) : [];
  return (
    <li>
      <span className={styles.muted}>{text.actions[action]}</span>
      <div className={styles.change}>
        {node ? <ChangedNode node={node} /> : (name ?? id ?? text.noDetails)}
        {differences.length > 0 && <Differences differences={differences} />}
        {id && !id.startsWith("rel_") && (
          <Link to="/audit" search={{ item: id }} className={styles.history}>
            {text.history}
          </Link>
        )}
      </div>
    </li>
  );
}
