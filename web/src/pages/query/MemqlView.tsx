import type { EditorView } from "@codemirror/view";
import { useCallback, useRef, useState } from "react";
import type { Problem } from "../../api/errors";
import { ToggleButton } from "../../ui/Button";
import { Page } from "../../ui/Page";
import { LanguageSwitch } from "./LanguageSwitch";
import { useExamples } from "./library/examples";
import { Examples, Library } from "./library/Library";
import { MemqlEditor } from "./MemqlEditor";
import { toInputs } from "./parameters/parameters";
import styles from "./query.module.css";
import { findProblem, queryTitle } from "./queryText";
import { Result } from "./results/Result";
import { AsCaller, RunAsButton } from "./RunAs";
import { SchemaPanel } from "./schema/SchemaPanel";
import { loadStored, store } from "./tabs/storage";
import { TabBar } from "./tabs/TabBar";
import { activeTab, type QueryRun } from "./tabs/tabs";
import { text } from "./text";
import { useHistory } from "./library/useHistory";
import { useQueryTabs } from "./tabs/useQueryTabs";

const TABS_KEY = "memql.queries";
const SCHEMA_KEY = "memql.showsSchema";

/** The open queries, the editor of one of them, the result of its last run, and the schema beside them. */
export function MemqlView() {
  const [tabs, run, updateTabs] = useQueryTabs(TABS_KEY, toInputs);
  const [history, addToHistory] = useHistory();
  // Counting from zero would find the cached rows of an earlier visit, when the user may have had other rights.
  const [attempt, setAttempt] = useState(() => Date.now());
  const editor = useRef<EditorView>(null);
  const [showsSchema, setShowsSchema] = useState(() => loadStored<boolean>(localStorage, SCHEMA_KEY) ?? true);
  const tab = activeTab(tabs);

  /** Open a query, and run it unless values are missing. One that writes is only previewed. */
  function open({ query, params, name }: QueryRun & { name?: string }) {
    const opened = { query, params };
    const isComplete = Object.keys(params).length > 0 || !query.includes("$");
    if (isComplete) addToHistory(opened);
    updateTabs({
      type: "open",
      name,
      text: query,
      inputs: toInputs(params),
      run: isComplete ? opened : undefined,
    });
  }

  function insert(word: string) {
    editor.current?.dispatch(editor.current.state.replaceSelection(word));
    editor.current?.focus();
  }

  const selectProblem = useCallback(
    (problem: Problem) => {
      const view = editor.current;
      const range = view && findProblem(view.state.doc.toString(), run?.query ?? "", problem);
      if (!range) return;
      view.dispatch({ selection: { anchor: range.from, head: range.to }, scrollIntoView: true });
      view.focus();
    },
    [run],
  );

  return (
    <Page
      title={text.title}
      isFull
      actions={
        <>
          <AsCaller>
            <Library history={history} onOpen={open} />
          </AsCaller>
          <RunAsButton />
          <ToggleButton
            isSelected={showsSchema}
            onChange={(isShown) => {
              setShowsSchema(isShown);
              store(localStorage, SCHEMA_KEY, isShown);
            }}
          >
            {text.schema}
          </ToggleButton>
          <LanguageSwitch />
        </>
      }
    >
      <div className={styles.columns}>
        <div className={styles.main}>
          <TabBar
            tabs={tabs}
            findTitle={queryTitle}
            onSelect={(id) => updateTabs({ type: "select", id })}
            onClose={(id) => updateTabs({ type: "close", id })}
            onOpen={() => updateTabs({ type: "new" })}
          />
          <MemqlEditor
            key={tab.id}
            tab={tab}
            viewRef={editor}
            onChange={(change) => updateTabs({ type: "edit", ...change })}
            onRun={(next) => {
              addToHistory(next);
              setAttempt(attempt + 1);
              updateTabs({ type: "run", run: next });
            }}
          />
          {run ? (
            <Result run={run} attempt={attempt} onSelectProblem={selectProblem} />
          ) : (
            <Start onOpen={open} />
          )}
        </div>
        {showsSchema && <SchemaPanel onRun={(query) => open({ query, params: {} })} onInsert={insert} />}
      </div>
    </Page>
  );
}

function Start({ onOpen }: { onOpen: (run: QueryRun) => void }) {
  return (
    <section className={styles.start}>
      <p>{text.emptyHint}</p>
      <Examples examples={useExamples()} onOpen={onOpen} />
    </section>
  );
}
