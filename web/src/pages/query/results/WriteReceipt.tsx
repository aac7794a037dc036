import { useMutation } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useMemo } from "react";
import { unwrap, type ApiError } from "../../../api/errors";
import { useRead, useWrite } from "../../../api/hooks";
import { CountUndoEffects, UndoMemqlWrite } from "../../../api/operations";
import { useScope } from "../../../shell/session";
import { Button } from "../../../ui/Button";
import { ErrorPanel } from "../../../ui/States";
import { ResultPicture } from "./ResultPicture";
import { ResultTable } from "./ResultTable";
import styles from "./results.module.css";
import { text } from "./text";
import { collectGraph, withCaptions } from "./values";
import type { WriteOutcome } from "./WriteResult";

/** What was written and where, with the way back. */
export function WriteReceipt({ outcome }: { outcome: WriteOutcome }) {
  const mayAudit = useScope("AUDIT");
  const { receipt, rows, captions, columns, notices } = outcome;
  // The server knows what it can undo: not a constraint or an index, for example.
  const undoable = useRead(
    CountUndoEffects,
    { position: receipt?.position ?? 0 },
    { isEnabled: receipt !== null },
  );
  // The receipt of IN TRANSACTIONS has only the last of its records. A notice says how to undo all.
  const transactions = notices.find((notice) => /^written in [\d,]+ transactions/.test(notice));
  const canUndo = !transactions && Boolean(undoable.data?.undoPreview.totalCount);
  const write = useWrite(UndoMemqlWrite);
  const undo = useMutation<{ position: number }, ApiError, number>({
    mutationFn: async (position) => unwrap((await write.mutateAsync({ input: { position } })).undo),
  });
  const graph = useMemo(() => collectGraph(withCaptions(rows, captions)), [rows, captions]);
  const hasGraph = graph.ids.length > 0;
  const keyedRows = rows.map((values, index) => ({ key: String(index), values }));
  const table = <ResultTable columns={columns} rows={keyedRows} isNarrow={hasGraph} />;
  return (
    <section className={styles.write}>
      <p role="status" className={styles.receipt}>
        {receipt ? `${text.written} ${String(receipt.position)}.` : notices.join(" ")}
        {receipt && mayAudit && (
          <Link to="/audit" search={{ record: receipt.position }}>
            {text.audit}
          </Link>
        )}
        {receipt && canUndo && !undo.data && (
          <Button isPending={undo.isPending} onPress={() => undo.mutate(receipt.position)}>
            {text.undo}
          </Button>
        )}
        {undo.data && ` ${text.undone} ${String(undo.data.position)}.`}
      </p>
      {transactions && <p className={styles.notice}>{transactions}</p>}
      {undo.error && <ErrorPanel error={undo.error} />}
      {hasGraph ? <ResultPicture result={graph}>{table}</ResultPicture> : table}
    </section>
  );
}
