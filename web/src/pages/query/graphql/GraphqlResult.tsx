import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import type { ApiError } from "../../../api/errors";
import { JOURNAL, request } from "../../../api/request";
import { useTenant } from "../../../api/tenant";
import { Button } from "../../../ui/Button";
import { Empty, ErrorPanel } from "../../../ui/States";
import { JsonView } from "../results/JsonView";
import { RunState } from "../results/RunState";
import { useRun } from "../results/useRun";
import styles from "./graphql.module.css";
import { parseOperation } from "./operations";
import { text } from "./text";

interface GraphqlResultProps {
  document: string;
  path: string | undefined;
  variables: Readonly<Record<string, unknown>>;
}

/** The result of an operation. An address is enough to run one that reads; one that writes needs a confirmation. */
export function GraphqlResult({ document, path, variables }: GraphqlResultProps) {
  const tenant = useTenant();
  const operation = parseOperation(document);
  const type = "type" in operation ? operation.type : undefined;
  const name = "type" in operation ? operation.name : undefined;
  const [queryKey] = useState(() => ["graphql", tenant, document, variables, Date.now()]);
  const send = async (signal?: AbortSignal) => {
    const result = await request<object, object>({ name, text: document, path }, variables, tenant, signal);
    return Object.fromEntries(Object.entries(result).filter(([key]) => key !== JOURNAL));
  };
  const read = useRun<unknown>({
    queryKey,
    queryFn: ({ signal }) => send(signal),
    enabled: type === "query",
  });
  const write = useMutation<unknown, ApiError>({ mutationFn: () => send() });

  if ("problem" in operation) return <Empty title={operation.problem} />;
  if (type === "subscription") return <Empty title={text.subscription} />;
  if (type === "query") return <RunState run={read}>{(data) => <JsonView value={data} />}</RunState>;
  if (write.data) return <JsonView value={write.data} />;
  return (
    <section className={styles.write}>
      <h2>{text.mutationTitle}</h2>
      {write.error && <ErrorPanel error={write.error} />}
      <Button emphasis="primary" isPending={write.isPending} onPress={() => write.mutate()}>
        {text.send}
      </Button>
    </section>
  );
}
