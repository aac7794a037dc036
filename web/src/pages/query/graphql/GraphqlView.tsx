import { autocompletion } from "@codemirror/autocomplete";
import { useSearch } from "@tanstack/react-router";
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
import { TabBar } from "../tabs/TabBar";
import { activeTab, NO_TABS, type QueryRun } from "../tabs/tabs";
import { useQueryTabs } from "../tabs/useQueryTabs";
import styles from "./graphql.module.css";
import { GraphqlResult } from "./GraphqlResult";
import { operationTitle, parseOperation, parseVariables, suggestOperation } from "./operations";
import { SchemaDocs } from "./SchemaDocs";
import { text } from "./text";
import { useSchema } from "./useSchema";

const STORAGE_KEY = "memql.operations";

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

function toInputs(params: QueryRun["params"]) {
  return { variables: Object.keys(params).length ? JSON.stringify(params, null, 2) : "" };
}

function GraphqlEditor({ storageKey, path }: { storageKey: string; path: string | undefined }) {
  const [tabs, lastRun, updateTabs] = useQueryTabs(storageKey, toInputs);
  const schema = useSchema(path);
  const [attempt, setAttempt] = useState(0);
  const [problem, setProblem] = useState<string>();
  const extensions = useMemo(() => [autocompletion({ icons: false }), graphql(schema.data)], [schema.data]);

  // The first tab has an example until it is edited, which also gives it variables.
  const tab = activeTab(tabs);
  const example = path ? schema.data && suggestOperation(schema.data) : text.example;
  const hasExample = tab.id === NO_TABS.activeId && tab.inputs.variables === undefined;
  const draft = { document: hasExample ? (example ?? "") : tab.text, variables: tab.inputs.variables ?? "" };

  function change(changes: Partial<Draft>) {
    const { document, variables } = { ...draft, ...changes };
    updateTabs({ type: "edit", text: document, inputs: { variables } });
    setProblem(undefined);
  }

  function run() {
    const variables = parseVariables(draft.variables);
    if (!variables) {
      setProblem(text.invalidVariables);
      return;
    }
    setAttempt(attempt + 1);
    // An example that is run becomes the text of its tab.
    change(draft);
    updateTabs({ type: "run", run: { query: draft.document, params: variables } });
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
          <TabBar
            tabs={tabs}
            findTitle={operationTitle}
            onSelect={(id) => updateTabs({ type: "select", id })}
            onClose={(id) => updateTabs({ type: "close", id })}
            onOpen={() => updateTabs({ type: "new" })}
          />
          <CodeEditor
            key={tab.id}
            label={text.editor}
            value={draft.document}
            extensions={extensions}
            onChange={(changed) => change({ document: changed })}
            onRun={run}
          />
          <div className={styles.variables}>
            <p aria-hidden>{text.variables}</p>
            <CodeEditor
              key={tab.id}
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
          {lastRun === undefined ? (
            <Empty title={text.start} />
          ) : (
            <GraphqlResult
              key={`${JSON.stringify(lastRun)} ${String(attempt)}`}
              document={lastRun.query}
              path={path}
              variables={lastRun.params}
            />
          )}
        </div>
        {schema.data && <SchemaDocs schema={schema.data} />}
        {schema.error && <ErrorPanel error={schema.error} onRetry={() => void schema.refetch()} />}
      </div>
    </Page>
  );
}
