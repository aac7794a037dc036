import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { useState } from "react";
import type { ApiError } from "../../api/errors";
import { refreshTenant } from "../../api/tenant";
import { Button, ButtonLink } from "../../ui/Button";
import { ErrorPanel, Skeleton } from "../../ui/States";
import styles from "./import.module.css";
import { InputReport } from "./InputReport";
import { Questions } from "./Questions";
import { text } from "./text";
import { uploadFile, type ImportOptions, type Input } from "./upload";

const total = (inputs: Input[], count: "records" | "recorded" | "known" | "refused") =>
  inputs.reduce((sum, input) => sum + input[count], 0);

/** The steps for one file: its preview, the questions that it leaves open, the import and its result. */
export function FileImport({ id, file, tenant }: { id: number; file: File; tenant: string }) {
  const queryClient = useQueryClient();
  const [options, setOptions] = useState<ImportOptions>({});
  // The preview depends on the file alone, so it is never sent again because the tenant has changed.
  const preview = useQuery<Input[], ApiError>({
    queryKey: ["import", id, options],
    queryFn: ({ signal }) => uploadFile(file, options, tenant, { isDryRun: true, signal }),
    staleTime: "static",
    gcTime: 0,
    retry: false,
  });
  const run = useMutation<Input[], ApiError>({
    mutationFn: () => uploadFile(file, options, tenant, { isDryRun: false }),
    onSettled: () => refreshTenant(queryClient, tenant),
  });
  const inputs = run.data ?? preview.data ?? [];
  const records = total(inputs, "records");
  const error = run.error ?? preview.error;
  return (
    <>
      {preview.isPending && <Skeleton />}
      {inputs.map((input, index) => (
        <InputReport key={index} input={input} />
      ))}
      {!run.data && !run.isPending && !preview.isPending && (
        <Questions
          problems={inputs.flatMap((input) => input.problems)}
          options={options}
          onAnswer={setOptions}
        />
      )}
      {error && <ErrorPanel error={error} />}
      <div className={styles.row}>
        <p role="status">
          {run.data &&
            text.result(total(inputs, "recorded"), total(inputs, "known"), total(inputs, "refused"))}
        </p>
        {run.data && <ButtonLink to="/items">{text.showItems}</ButtonLink>}
        {!run.data && records > 0 && (
          <Button emphasis="primary" isPending={run.isPending} onPress={() => run.mutate()}>
            {run.isPending ? text.importing : text.start(records, tenant)}
          </Button>
        )}
      </div>
    </>
  );
}
