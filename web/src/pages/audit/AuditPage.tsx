import { useNavigate, useSearch } from "@tanstack/react-router";
import { useRef } from "react";
import { useRead } from "../../api/hooks";
import { AuditRecord, type AuditLineFragment } from "../../api/operations";
import { useIsInEach } from "../../api/tenant";
import { Button } from "../../ui/Button";
import { Page } from "../../ui/Page";
import { Empty, Loaded } from "../../ui/States";
import { useListKeys } from "../../ui/useListKeys";
import { AuditRow } from "./AuditRow";
import { Filters } from "./Filters";
import styles from "./audit.module.css";
import type { AuditSearch } from "./route";
import { text } from "./text";
import { placeOf, useAuditLog } from "./useAuditLog";

/** Who changed what, when and why. */
export function AuditPage() {
  const search = useSearch({ from: "/audit" });
  const navigate = useNavigate({ from: "/audit" });
  const list = useRef<HTMLUListElement>(null);
  useListKeys(list);
  const { log, newerCount, showNewer } = useAuditLog(search);
  const records = log.data?.flatMap(({ nodes }) => nodes) ?? [];
  const undone = new Set(
    records.flatMap(({ partition, undonePositions }) =>
      undonePositions.map((position) => placeOf({ partition, position })),
    ),
  );
  const isInEach = useIsInEach();
  // A link may lead to a record that isn't on the pages read so far.
  const isElsewhere =
    !isInEach &&
    log.data !== undefined &&
    search.record !== undefined &&
    !records.some(({ position }) => position === search.record);
  const linked = useRead(AuditRecord, { position: search.record ?? 0 }, { isEnabled: isElsewhere });
  const linkedRecord = isElsewhere ? linked.data?.audit.nodes[0] : undefined;

  function change(changed: AuditSearch) {
    void navigate({ search: (old) => ({ ...old, ...changed }), replace: true });
  }

  const rowOf = (record: AuditLineFragment) => {
    const { position } = record;
    const journal = (isInEach && record.partition) || undefined;
    const isOpen = search.record === position && (!journal || search.journal === journal);
    return (
      <AuditRow
        key={placeOf(record)}
        record={record}
        isOpen={isOpen}
        isUndone={undone.has(placeOf(record))}
        onToggle={() => change({ record: isOpen ? undefined : position, journal })}
      />
    );
  };

  return (
    <Page title={text.title}>
      <Filters search={search} onChange={(filter) => change({ ...filter, record: undefined })} />
      <Loaded read={log} lines={12}>
        {([first]) => (
          <>
            <div className={styles.summary}>
              <p>
                {text.total(first?.totalCount ?? 0)}. {records.length > 0 && text.checked}
              </p>
              <div role="status">
                {newerCount > 0 && (
                  <Button emphasis="primary" onPress={showNewer}>
                    {text.newer(newerCount)}
                  </Button>
                )}
              </div>
            </div>
            {records.length === 0 && (
              <Empty title={text.empty}>
                <p>{text.emptyHint}</p>
              </Empty>
            )}
            {linkedRecord && <ul className={styles.records}>{rowOf(linkedRecord)}</ul>}
            {records.length > 0 && (
              <ul ref={list} className={styles.records}>
                {records.map(rowOf)}
              </ul>
            )}
            {log.hasNextPage && (
              <p>
                <Button isPending={log.isFetchingNextPage} onPress={() => void log.fetchNextPage()}>
                  {text.older}
                </Button>
              </p>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}
