import { autocompletion } from "@codemirror/autocomplete";
import { useNavigate, useSearch } from "@tanstack/react-router";
import { graphql } from "cm6-graphql";
import { parse, print } from "graphql";
import { useMemo, useState } from "react";
import { APP_PATH } from "../../../api/request";
import { splitTenant, useTenant } from "../../../api/tenant";
import { Button } from "../../../ui/Button";
import { Page } from "../../../ui/Page";
import { Empty, ErrorPanel } from "../../../ui/States";
import { CodeEditor } from "../editor/CodeEditor";
import { memqlLanguage } from "../editor/memqlLanguage";
import { LanguageSwitch } from "../LanguageSwitch";
import layout from "../query.module.css";
import { RunAsButton } from "../RunAs";
import { loadStored, store } from "../tabs/storage";
import styles from "./graphql.module.css";
import { GraphqlResult } from "./GraphqlResult";
import { parseOperation, parseVariables, suggestOperation } from "./operations";
import { SchemaDocs } from "./SchemaDocs";
import { text } from "./text";
import { useSchema } from "./useSchema";

const STORAGE_KEY = "memql.graphql";

interface Draft {
  document: string;
  variables: string;
}

/** An editor for GraphQL that knows the schema, with the schema beside it and the result below. */
export default function GraphqlView() {
  const { api } = useSearch({ from: "/query" });
  const { name } = splitTenant(useTenant());
  const storageKey = api ? `${STORAGE_KEY}.app.${name ?? ""}` : STORAGE_KEY;
  return <GraphqlEditor key={storageKey} storageKey={storageKey} path={api && APP_PATH} />;
}

function GraphqlEditor({ storageKey, path }: { storageKey: string; path: string | undefined }) {
  const { q: document, params = {} } = useSearch({ from: "/query" });
  const navigate = useNavigate({ from: "/query" });
  const schema = useSchema(path);
  const [shown, setShown] = useState<string>();
  const [attempt, setAttempt] = useState(0);
  const [problem, setProblem] = useState<string>();
  const [ownDraft, setDraft] = useState(() => loadStored<Draft>(localStorage, storageKey));
  const example = path ? schema.data && suggestOperation(schema.data) : text.example;
  const draft = ownDraft ?? { document: example ?? "", variables: "" };
  const extensions = useMemo(() => [autocompletion({ icons: false }), graphql(schema.data)], [schema.data]);

  // The address has another operation, for example after the browser's Back.
  if (document !== shown) {
    setShown(document);
    if (document !== undefined && document !== ownDraft?.document)
      setDraft({
        document,
        variables: Object.keys(params).length ? JSON.stringify(params, null, 2) : "",
      });
  }

  function change(changes: Partial<Draft>) {
    const next = { ...draft, ...changes };
    setDraft(next);
    setProblem(undefined);
    store(localStorage, storageKey, next);
  }

  function run() {
    const variables = parseVariables(draft.variables);
    if (!variables) {
      setProblem(text.invalidVariables);
      return;
    }
    setAttempt(attempt + 1);
    void navigate({ search: (old) => ({ ...old, q: draft.document, params: variables }) });
  }

  return (
    <Page
      title={text.title}
      isFull
      actions={
        <>
          <RunAsButton />
          <LanguageSwitch />
        </>
      }
    >
      <div className={layout.columns}>
        <div className={layout.main}>
          <CodeEditor
            label={text.editor}
            value={draft.document}
            extensions={extensions}
            onChange={(changed) => change({ document: changed })}
            onRun={run}
          />
          <div className={styles.variables}>
            <CodeEditor
              label={text.variables}
              hint={text.variablesHint}
              value={draft.variables}
              extensions={memqlLanguage}
              onChange={(changed) => change({ variables: changed })}
              onRun={run}
            />
          </div>
          <div className={styles.bar}>
            <Button emphasis="primary" isDisabled={!draft.document.trim()} onPress={run}>
              {text.run}
            </Button>
            <Button
              isDisabled={"problem" in parseOperation(draft.document)}
              onPress={() => change({ document: print(parse(draft.document)) })}
            >
              {text.format}
            </Button>
            {problem && <span role="alert">{problem}</span>}
          </div>
          {document === undefined ? (
            <Empty title={text.start} />
          ) : (
            <GraphqlResult
              key={`${document} ${JSON.stringify(params)} ${String(attempt)}`}
              document={document}
              path={path}
              variables={params}
            />
          )}
        </div>
        {schema.data && <SchemaDocs schema={schema.data} />}
        {schema.error && <ErrorPanel error={schema.error} onRetry={() => void schema.refetch()} />}
      </div>
    </Page>
  );
}
