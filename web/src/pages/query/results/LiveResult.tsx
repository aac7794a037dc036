import { useState } from "react";
import { useSubscription } from "../../../api/hooks";
import { LiveMemql, type ResultColumnFragment } from "../../../api/operations";
import { ToggleButton } from "../../../ui/Button";
import { Empty, Skeleton } from "../../../ui/States";
import type { QueryRun } from "../tabs/tabs";
import { ResultView } from "./ResultView";
import { applyDelta, type ResultRow } from "./rows";
import { text } from "./text";
import { withCaptions } from "./values";

interface LiveRows {
  columns: readonly ResultColumnFragment[];
  rows: readonly ResultRow[];
  notices: readonly string[];
  /** Number of updates since the start. */
  updates: number;
}

/** The rows of a live query. Changed rows are marked for a moment; a pause keeps the rows as they are. */
export function LiveResult({ run }: { run: QueryRun }) {
  const [current, setCurrent] = useState<LiveRows>();
  const [paused, setPaused] = useState<LiveRows>();
  const connection = useSubscription(LiveMemql, run, ({ memqlLive: message }) => {
    if (message.__typename === "LiveSnapshot") {
      const rows = message.rows.map(({ key, row, captions }) => ({
        key,
        values: withCaptions(row, captions),
      }));
      setCurrent({ columns: message.columns, rows, notices: message.notices, updates: 0 });
    } else if (message.__typename === "LiveDelta") {
      for (const { row, captions } of [...message.added, ...message.changed]) withCaptions(row, captions);
      setCurrent((old) => {
        if (!old) return old;
        const updates = old.updates + 1;
        return { ...old, rows: applyDelta(old.rows, message, updates), updates };
      });
    }
  });
  const shown = paused ?? current;
  if (connection.state === "failed") return <Empty title={connection.problem ?? ""} />;
  if (!shown || !current) return <Skeleton lines={6} />;
  return (
    <ResultView
      columns={shown.columns}
      rows={shown.rows}
      notices={shown.notices}
      run={run}
      controls={
        <ToggleButton
          isSelected={paused !== undefined}
          onChange={(isPaused) => setPaused(isPaused ? current : undefined)}
        >
          {paused ? text.resume : text.pause}
        </ToggleButton>
      }
      status={[
        connection.state === "live" ? text.live : text.waiting,
        text.rows(shown.rows.length),
        paused ? text.newUpdates(current.updates - paused.updates) : text.updates(current.updates),
      ].join(" · ")}
    />
  );
}
