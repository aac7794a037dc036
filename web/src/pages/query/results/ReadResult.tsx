import { keepPreviousData } from "@tanstack/react-query";
import { useMemo } from "react";
import { unwrap, type Problem } from "../../../api/errors";
import { RunMemql } from "../../../api/operations";
import { request } from "../../../api/request";
import { useTenant } from "../../../api/tenant";
import { useReadTime } from "../../../shell/useReadTime";
import type { QueryRun } from "../tabs/tabs";
import { QueryProblems } from "./QueryProblems";
import { ResultView } from "./ResultView";
import { Running, RunState } from "./RunState";
import { text } from "./text";
import { useRun } from "./useRun";
import { withCaptions } from "./values";

interface ReadResultProps {
  run: QueryRun;
  /** Changes when the same query is run again. */
  attempt: number;
  onSelectProblem: (problem: Problem) => void;
}

/** The rows of a query that reads. They stay as they are until it is run again. */
export function ReadResult({ run, attempt, onSelectProblem }: ReadResultProps) {
  const tenant = useTenant();
  const readTime = useReadTime();
  const read = useRun({
    queryKey: ["memql", tenant, run, readTime, attempt],
    queryFn: async ({ signal }) => {
      const start = performance.now();
      const variables = { ...readTime, query: run.query, params: run.params };
      const result = unwrap((await request(RunMemql, variables, tenant, signal)).memql);
      return { ...result, run, ms: performance.now() - start };
    },
    placeholderData: keepPreviousData,
  });
  const { data } = read;
  const rows = useMemo(
    () =>
      withCaptions(data?.rows ?? [], data?.captions).map((values, index) => ({ key: String(index), values })),
    [data?.rows, data?.captions],
  );
  return (
    <RunState run={read} renderError={(error) => <QueryProblems error={error} onSelect={onSelectProblem} />}>
      {({ run, columns, notices, ms, plan, planNodes }) => (
        <ResultView
          columns={columns}
          rows={rows}
          notices={notices}
          controls={read.isPlaceholderData && <Running onStop={read.stop} />}
          status={read.isPlaceholderData ? "" : `${text.rows(rows.length)} · ${text.ms(ms)}`}
          run={run}
          plan={plan === null ? undefined : { steps: planNodes, text: plan }}
        />
      )}
    </RunState>
  );
}
