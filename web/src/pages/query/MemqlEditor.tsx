import type { EditorView } from "@codemirror/view";
import { useQueryClient } from "@tanstack/react-query";
import { useMemo, useState, type RefObject } from "react";
import { FormatMemql } from "../../api/operations";
import { request } from "../../api/request";
import { useTenant } from "../../api/tenant";
import { useScope } from "../../shell/session";
import { Button } from "../../ui/Button";
import { Tooltip } from "../../ui/Overlay";
import { CodeEditor } from "./editor/CodeEditor";
import { memqlDiagnostics, type QueryCheck } from "./editor/memqlDiagnostics";
import { memqlLanguage } from "./editor/memqlLanguage";
import { memqlService } from "./editor/memqlService";
import { ParameterForm } from "./parameters/ParameterForm";
import { inTextOrder, readParameters, type Inputs } from "./parameters/parameters";
import { QueryStatus } from "./QueryStatus";
import { queryTitle } from "./queryText";
import { SaveDialog } from "./library/SaveDialog";
import { AsCaller } from "./RunAs";
import { signatureOf } from "./signature";
import styles from "./query.module.css";
import type { QueryRun, QueryTab } from "./tabs/tabs";
import { text } from "./text";

interface MemqlEditorProps {
  tab: QueryTab;
  viewRef: RefObject<EditorView | null>;
  onChange: (change: { text?: string; inputs?: Inputs }) => void;
  onRun: (run: QueryRun) => void;
}

/** A query with the fields of its parameters, and what the server says about it while it is written. */
export function MemqlEditor({ tab, viewRef, onChange, onRun }: MemqlEditorProps) {
  const tenant = useTenant();
  const queryClient = useQueryClient();
  const [check, setCheck] = useState<QueryCheck>();
  const [problems, setProblems] = useState<Readonly<Record<string, string>>>({});
  const extensions = useMemo(() => {
    // The fields stay while the query has an error.
    const update = (next: QueryCheck) =>
      setCheck((old) => ({ ...next, signature: next.signature ?? old?.signature ?? null }));
    return [memqlLanguage, memqlService(tenant), memqlDiagnostics(tenant, update)];
  }, [tenant]);
  const mayWrite = useScope("WRITE");
  const isEmpty = !tab.text.trim();
  const signature = isEmpty ? null : check?.signature;

  async function run() {
    const state = viewRef.current?.state;
    const selection = state?.sliceDoc(state.selection.main.from, state.selection.main.to);
    const query = selection?.trim() ? selection : tab.text;
    if (!query.trim()) return;
    // A query with errors is run too: its result shows them.
    const described = await queryClient
      .fetchQuery({ ...signatureOf(query, tenant), staleTime: 0 })
      .catch(() => undefined);
    const read = readParameters(described?.parameters ?? [], tab.inputs);
    setProblems(read.problems);
    if (!Object.keys(read.problems).length) onRun({ query, params: read.values });
  }

  async function format() {
    const result = await request(FormatMemql, { text: tab.text }, tenant).catch(() => undefined);
    if (result?.memqlFormat) onChange({ text: result.memqlFormat });
  }

  return (
    <div className={styles.editor}>
      <CodeEditor
        label={text.editor}
        hint={text.editorHint}
        value={tab.text}
        extensions={extensions}
        viewRef={viewRef}
        isFocused={isEmpty}
        onChange={(changed) => onChange({ text: changed })}
        onRun={() => void run()}
      />
      <ParameterForm
        parameters={inTextOrder(signature?.parameters ?? [], tab.text)}
        inputs={tab.inputs}
        problems={problems}
        onChange={(inputs) => {
          setProblems({});
          onChange({ inputs });
        }}
      />
      <div className={styles.bar}>
        <Tooltip text={text.runHint}>
          <Button emphasis="primary" isDisabled={isEmpty} onPress={() => void run()}>
            {text.run[signature?.statementType ?? "READ"]}
          </Button>
        </Tooltip>
        <Button isDisabled={isEmpty || check?.problem?.severity === "error"} onPress={() => void format()}>
          {text.format}
        </Button>
        {mayWrite && (
          <AsCaller>
            <SaveDialog
              name={tab.name ?? queryTitle(tab.text, 60)}
              run={{
                query: tab.text,
                params: readParameters(signature?.parameters ?? [], tab.inputs).values,
              }}
            />
          </AsCaller>
        )}
        {!isEmpty && check && <QueryStatus check={check} viewRef={viewRef} />}
      </div>
    </div>
  );
}
