import { getRouteApi, Link } from "@tanstack/react-router";
import { useRead } from "../../api/hooks";
import { AnswerCounts, Answers, type ChangedSourceFragment } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { itemText } from "../../domain/kinds";
import { useReadTime } from "../../shell/useReadTime";
import { AnswerRow, AnswerRows } from "../../ui/Answer";
import { Button } from "../../ui/Button";
import { CodeText } from "../../ui/CodeText";
import { Page } from "../../ui/Page";
import { Empty, ErrorPanel, Skeleton } from "../../ui/States";
import { Tabs } from "../../ui/Tabs";
import { WordDiff } from "../../ui/WordDiff";
import styles from "./answers.module.css";
import { text } from "./text";

type Tab = keyof typeof text.tabs;

const PAGE_SIZE = 20;
const RATED_WRONG = { properties: [{ name: "feedback", string: { eq: "wrong" } }] };

const route = getRouteApi("/answers");

/** What agents have answered, newest first, with what has changed since. */
export function AnswersPage() {
  const selected: Tab = route.useSearch().show ?? "all";
  const navigate = route.useNavigate();
  const counts = useRead(AnswerCounts, { asOf: useReadTime().asOf }).data;
  const label = (tab: Tab) =>
    `${text.tabs[tab]}${counts ? ` (${counts[tab].totalCount.toLocaleString()})` : ""}`;
  return (
    <Page title={text.title}>
      <Tabs
        label={text.title}
        tabs={{ all: label("all"), outdated: label("outdated"), wrong: label("wrong") }}
        selected={selected}
        onSelect={(tab) =>
          void navigate({ search: (old) => ({ ...old, show: tab === "all" ? undefined : tab }) })
        }
      >
        <AnswersOfTab tab={selected} />
      </Tabs>
    </Page>
  );
}

function AnswersOfTab({ tab }: { tab: Tab }) {
  const variables = {
    outdated: tab === "outdated" ? true : null,
    where: tab === "wrong" ? RATED_WRONG : null,
    asOf: useReadTime().asOf,
  };
  const pages = usePages(Answers, variables, { size: PAGE_SIZE, connection: ({ answers }) => answers });
  if (pages.error) return <ErrorPanel error={pages.error} onRetry={() => void pages.refetch()} />;
  if (!pages.first) return <Skeleton lines={8} />;
  if (!pages.rows.length)
    return (
      <Empty title={text.empty[tab]}>
        {tab === "all" && (
          <p>
            <CodeText>{text.emptyHint}</CodeText>
          </p>
        )}
      </Empty>
    );
  return (
    <>
      <AnswerRows>
        {pages.rows.map((answer) => (
          <AnswerRow key={answer.id} answer={answer}>
            {findCauses(answer.givenItems).map((source) => (
              <Cause key={source.item.id} source={source} />
            ))}
          </AnswerRow>
        ))}
      </AnswerRows>
      {pages.hasNextPage && (
        <p className={styles.more}>
          <Button isPending={pages.isFetchingNextPage} onPress={() => void pages.fetchNextPage()}>
            {text.more}
          </Button>
        </p>
      )}
    </>
  );
}

/** Return the changed sources, without the facts that only followed the change of their memory. */
function findCauses(sources: readonly ChangedSourceFragment[]): ChangedSourceFragment[] {
  const changed = sources.filter(({ change }) => change);
  const labels = new Set(changed.filter(({ implied }) => !implied).map(({ label }) => label));
  return changed.filter(({ implied, label }) => !implied || !labels.has(label));
}

/** Why an answer is outdated, as a link to the other answers that the same change concerns. */
function Cause({ source: { change, item, current } }: { source: ChangedSourceFragment }) {
  return (
    <Link to="/consequences/$id" params={{ id: item.id }} className={styles.cause}>
      <strong>{text.changes[change as keyof typeof text.changes]}:</strong>{" "}
      <WordDiff before={itemText(item)} after={itemText(current)} />
    </Link>
  );
}
