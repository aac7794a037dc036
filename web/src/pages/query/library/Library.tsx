import { Trash2 } from "lucide-react";
import { useState } from "react";
import { useScope } from "../../../shell/session";
import { Button } from "../../../ui/Button";
import { TextField } from "../../../ui/Field";
import { Dialog } from "../../../ui/Overlay";
import { Section } from "../../../ui/Page";
import { Time } from "../../../ui/Time";
import { useExamples } from "./examples";
import { matchesSearch, type HistoryEntry } from "./history";
import styles from "../query.module.css";
import { queryTitle } from "../queryText";
import type { QueryRun } from "../tabs/tabs";
import { text } from "../text";
import { useDeleteQuery, useSavedQueries } from "./useSavedQueries";

interface LibraryProps {
  history: readonly HistoryEntry[];
  onOpen: (query: QueryRun & { name?: string }) => void;
}

/** The button that opens a query again: a saved one, one that was run before, or an example. */
export function Library({ history, onOpen }: LibraryProps) {
  return (
    <Dialog title={text.openTitle} trigger={<Button>{text.open}</Button>}>
      {(close) => (
        <LibraryContent
          history={history}
          onOpen={(run) => {
            onOpen(run);
            close();
          }}
        />
      )}
    </Dialog>
  );
}

function LibraryContent({ history, onOpen }: LibraryProps) {
  const [search, setSearch] = useState("");
  const saved = useSavedQueries().filter(({ name, query }) => matchesSearch(`${name} ${query}`, search));
  const runs = history.filter(({ query }) => matchesSearch(query, search));
  const matchingExamples = useExamples().filter((query) => matchesSearch(query, search));
  const remove = useDeleteQuery();
  const mayWrite = useScope("WRITE");
  return (
    <>
      <TextField label={text.search} autoFocus value={search} onChange={setSearch} />
      {saved.length > 0 && (
        <Section title={text.saved}>
          <ul className={styles.queries}>
            {saved.map((query) => (
              <li key={query.id}>
                <button type="button" title={query.query} onClick={() => onOpen(query)}>
                  {query.name || queryTitle(query.query, 80)}
                  {query.isShared && <small>{text.shared}</small>}
                </button>
                {query.isOwn && mayWrite && (
                  <Button
                    emphasis="quiet"
                    aria-label={`${text.delete} ${query.name}`}
                    onPress={() => remove.mutate(query.id)}
                  >
                    <Trash2 size={14} aria-hidden />
                  </Button>
                )}
              </li>
            ))}
          </ul>
        </Section>
      )}
      {runs.length > 0 && (
        <Section title={text.history}>
          <ul className={styles.queries}>
            {runs.map((run) => (
              <li key={JSON.stringify(run)}>
                <button type="button" onClick={() => onOpen(run)}>
                  <code>{run.query}</code>
                  <Time value={run.time} />
                </button>
              </li>
            ))}
          </ul>
        </Section>
      )}
      {matchingExamples.length > 0 && (
        <Section title={text.examples}>
          <Examples examples={matchingExamples} onOpen={onOpen} />
        </Section>
      )}
      {saved.length + runs.length + matchingExamples.length === 0 && <p>{text.noMatches}</p>}
    </>
  );
}

/** A list of example queries by their titles. */
export function Examples({
  examples: queries,
  onOpen,
}: {
  examples: readonly string[];
  onOpen: (run: QueryRun) => void;
}) {
  return (
    <ul className={styles.queries}>
      {queries.map((query) => (
        <li key={query}>
          <button type="button" onClick={() => onOpen({ query, params: {} })}>
            {queryTitle(query, 80)}
          </button>
        </li>
      ))}
    </ul>
  );
}
