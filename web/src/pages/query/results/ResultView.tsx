import { useNavigate, useSearch } from "@tanstack/react-router";
import { lazy, Suspense, useMemo, type ReactNode } from "react";
import type { ResultColumnFragment } from "../../../api/operations";
import { ButtonLink } from "../../../ui/Button";
import { Empty, Skeleton } from "../../../ui/States";
import { Tabs } from "../../../ui/Tabs";
import type { OwnPlan } from "../plan/Plan";
import type { QueryRun } from "../tabs/tabs";
import { ExportButtons, toObjects } from "./ExportButtons";
import { JsonView } from "./JsonView";
import { ResultPicture } from "./ResultPicture";
import { ResultTable } from "./ResultTable";
import type { ResultRow } from "./rows";
import { collectGraph, itemIds } from "./values";
import styles from "./results.module.css";
import { text } from "./text";

/** Items of a result that the graph page is opened with: its address names each of them. */
const MAX_GRAPH_ITEMS = 200;

const Plan = lazy(() => import("../plan/Plan"));

interface ResultViewProps {
  columns: readonly ResultColumnFragment[];
  rows: readonly ResultRow[];
  notices: readonly string[];
  /** What the line above the rows says about them. */
  status: string;
  /** Buttons before the status. */
  controls?: ReactNode;
  /** The query, whose plan is measured by running it again. */
  run: QueryRun;
  /** The plan that the query asked for itself. */
  plan?: OwnPlan;
}

/** Rows as a picture, a table or JSON, and the plan of their query. The address holds which. */
export function ResultView({ columns, rows, notices, status, controls, run, plan }: ResultViewProps) {
  const search = useSearch({ from: "/query" });
  const navigate = useNavigate({ from: "/query" });
  const { graph: graphName, plan: planName, ...rowViews } = text.viewNames;
  const graph = useMemo(() => collectGraph(rows.map(({ values }) => values)), [rows]);
  const hasGraph = graph.ids.length > 0;
  const isOnlyPlan = plan !== undefined && !rows.length;
  const defaultView = plan ? "plan" : hasGraph ? "graph" : "table";
  const chosenView = search.view === "graph" && !hasGraph ? "table" : (search.view ?? defaultView);
  const view = isOnlyPlan ? "plan" : chosenView;
  const table = (
    <ResultTable
      key={columns.map(({ name }) => name).join()}
      columns={columns}
      rows={rows}
      isNarrow={view === "graph"}
    />
  );
  const items = useMemo(() => itemIds(rows, MAX_GRAPH_ITEMS), [rows]);
  return (
    <div className={styles.result}>
      {notices.map((notice) => (
        <p key={notice} className={styles.notice}>
          {notice}
        </p>
      ))}
      <div className={styles.status}>
        <span className={styles.controls}>
          {controls}
          <span role="status">{status}</span>
        </span>
        {rows.length > 0 && (
          <span className={styles.actions}>
            {items.length > 0 && (
              <ButtonLink emphasis="quiet" to="/graph" search={{ around: items.join(","), hops: 0 }}>
                {text.graph}
              </ButtonLink>
            )}
            <ExportButtons columns={columns} rows={rows} />
          </span>
        )}
      </div>
      <Tabs
        label={text.views}
        tabs={
          isOnlyPlan
            ? { plan: planName }
            : { ...(hasGraph && { graph: graphName }), ...rowViews, plan: planName }
        }
        selected={view}
        onSelect={(selected) =>
          void navigate({
            search: (old) => ({ ...old, view: selected === defaultView ? undefined : selected }),
            replace: true,
          })
        }
      >
        {view === "plan" && (
          <Suspense fallback={<Skeleton lines={6} />}>
            <Plan run={run} plan={plan} />
          </Suspense>
        )}
        {view === "json" && <JsonRows columns={columns} rows={rows} />}
        {view === "graph" && (
          <ResultPicture key={JSON.stringify(run)} result={graph} query={run.query}>
            {table}
          </ResultPicture>
        )}
        {view === "table" && (rows.length ? table : <Empty title={text.noRowsHint} />)}
      </Tabs>
    </div>
  );
}

function JsonRows({ columns, rows }: Pick<ResultViewProps, "columns" | "rows">) {
  const objects = useMemo(() => toObjects({ columns, rows }), [columns, rows]);
  return <JsonView value={objects} />;
}
