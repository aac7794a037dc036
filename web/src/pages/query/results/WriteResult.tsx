import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { unwrap, type ApiError, type Problem } from "../../../api/errors";
import { useWrite } from "../../../api/hooks";
import { PreviewMemqlWrite, WriteMemql, type WriteMemqlMutation } from "../../../api/operations";
import { journalOf, request } from "../../../api/request";
import { inPartition, TenantContext, useIsInEach, useTenant } from "../../../api/tenant";
import { useScope } from "../../../shell/session";
import { Button } from "../../../ui/Button";
import { Empty } from "../../../ui/States";
import { withPrefix } from "../queryText";
import type { QueryRun } from "../tabs/tabs";
import { QueryProblems } from "./QueryProblems";
import { RunState } from "./RunState";
import { useRun } from "./useRun";
import { WriteReceipt } from "./WriteReceipt";
import styles from "./results.module.css";
import { text } from "./text";

export type WriteOutcome = Extract<WriteMemqlMutation["memqlWrite"], { __typename: "MemqlResult" }>;

/** What a statement would change, the button that does it, and then its receipt. */
export function WriteResult({
  run,
  onSelectProblem,
}: {
  run: QueryRun;
  onSelectProblem: (problem: Problem) => void;
}) {
  const tenant = useTenant();
  const isInEach = useIsInEach();
  const mayWrite = useScope("WRITE");
  // Repeating a request whose answer was lost writes nothing twice.
  const [idempotencyKey] = useState(() => `console ${String(Date.now())} ${String(Math.random())}`);
  const sendWrite = useWrite(WriteMemql);
  const write = useMutation<WriteOutcome, ApiError>({
    mutationFn: async () => {
      const input = { statement: run.query, params: run.params, idempotencyKey };
      return unwrap((await sendWrite.mutateAsync({ input })).memqlWrite);
    },
  });
  const preview = useRun({
    queryKey: [tenant, "memql write", run],
    queryFn: async ({ signal }) => {
      const variables = { query: withPrefix("EXPLAIN", run.query), params: run.params };
      return unwrap((await request(PreviewMemqlWrite, variables, tenant, signal)).memql);
    },
    enabled: !isInEach && !write.isPending && !write.data,
  });

  if (isInEach) return <Empty title={text.choosePartition} />;
  if (write.data)
    return (
      <TenantContext value={inPartition(tenant, journalOf(sendWrite.data))}>
        <WriteReceipt outcome={write.data} />
      </TenantContext>
    );
  return (
    <RunState
      run={preview}
      renderError={(error) => <QueryProblems error={error} onSelect={onSelectProblem} />}
    >
      {({ changes, changeCount, notices }) => (
        <section className={styles.write} aria-label={text.writeTitle}>
          <h2>{text.writeTitle}</h2>
          {changeCount === 0 && <p>{text.nothingToChange}</p>}
          {notices.map((notice) => (
            <p key={notice} className={styles.notice}>
              {notice}
            </p>
          ))}
          <ul className={styles.changes}>
            {changes.map(({ action, summary }, index) => (
              <li key={index}>
                <span>{text.actions[action] ?? action}</span> {summary}
              </li>
            ))}
            {changes.length > 0 && changeCount > changes.length && (
              <li>{text.moreChanges(changeCount - changes.length)}</li>
            )}
          </ul>
          {write.error && <QueryProblems error={write.error} onSelect={onSelectProblem} />}
          {mayWrite ? (
            <Button
              emphasis="primary"
              isPending={write.isPending}
              isDisabled={changeCount === 0}
              onPress={() => write.mutate()}
            >
              {text.confirm(changeCount)}
            </Button>
          ) : (
            <p>{text.readOnly}</p>
          )}
        </section>
      )}
    </RunState>
  );
}
