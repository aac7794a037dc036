import { getRouteApi, Link } from "@tanstack/react-router";
import { useRead } from "../../api/hooks";
import {
  Consequences,
  ItemUses,
  type AnswerSummaryFragment,
  type ConsequencesQuery,
} from "../../api/operations";
import { usePages } from "../../api/usePages";
import { ItemActions } from "../../curation/ItemActions";
import { findLastAnswers } from "../../domain/answers";
import { itemText } from "../../domain/kinds";
import { useScope } from "../../shell/session";
import { useReadTime } from "../../shell/useReadTime";
import { Badge } from "../../ui/Answer";
import { Button, ButtonLink } from "../../ui/Button";
import { KindMark } from "../../ui/Item";
import { Page, Section } from "../../ui/Page";
import { Empty, ErrorPanel, Loaded, Skeleton } from "../../ui/States";
import { Time } from "../../ui/Time";
import styles from "./answers.module.css";
import { text } from "./text";
import { Wordings } from "./Wordings";

type TracedItem = NonNullable<ConsequencesQuery["item"]>;

const PAGE_SIZE = 100;

const route = getRouteApi("/consequences/$id");

/** An item, every answer that relied on it, and who got these. */
export function ConsequencesPage() {
  const { id } = route.useParams();
  const read = useRead(Consequences, { id, asOf: useReadTime().asOf });
  const canAudit = useScope("AUDIT");
  const actions = read.data?.item && (
    <>
      <ItemActions id={id} />
      <ButtonLink to="/item/$id" params={{ id }}>
        {text.openItem}
      </ButtonLink>
      {canAudit && (
        <ButtonLink to="/audit" search={{ item: id }}>
          {text.audit}
        </ButtonLink>
      )}
    </>
  );
  return (
    <Page title={text.consequences} actions={actions}>
      <Loaded read={read} lines={8}>
        {({ item }) =>
          item ? <ItemConsequences key={item.id} item={item} /> : <Empty title={text.missing} />
        }
      </Loaded>
    </Page>
  );
}

function ItemConsequences({ item }: { item: TracedItem }) {
  const pages = usePages(
    ItemUses,
    { id: item.id, asOf: useReadTime().asOf },
    { size: PAGE_SIZE, connection: (result) => result.item?.relations },
  );
  const uses = pages.rows.flatMap(({ readVersion, source }) =>
    source.__typename === "AgentAnswer" ? [{ version: readVersion ?? 1, answer: source }] : [],
  );
  const uncitedCount = item.given.totalCount - item.relied.totalCount - item.citingNothing.totalCount;
  const restatements = item.restatements.filter(({ answers }) => answers.totalCount);
  if (pages.error) return <ErrorPanel error={pages.error} onRetry={() => void pages.refetch()} />;
  if (!pages.first) return <Skeleton lines={8} />;
  return (
    <div className={styles.columns}>
      <div className={styles.main}>
        <p role="status" className={styles.summary}>
          {text.summary(item.relied.totalCount)}{" "}
          {item.citingNothing.totalCount > 0 && <span>{text.given(item.citingNothing.totalCount)} </span>}
          {uncitedCount > 0 && <span>{text.uncited(uncitedCount)}</span>}
        </p>
        <Wordings item={item} uses={uses} isComplete={!pages.hasNextPage} />
        {pages.hasNextPage && (
          <p>
            <Button isPending={pages.isFetchingNextPage} onPress={() => void pages.fetchNextPage()}>
              {text.more}
            </Button>
          </p>
        )}
      </div>
      <div className={styles.main}>
        {uses.length > 0 && (
          <Recipients answers={uses.map(({ answer }) => answer)} isComplete={!pages.hasNextPage} />
        )}
        {restatements.length > 0 && (
          <Section title={text.restatements}>
            <ul className={styles.sideList}>
              {restatements.map((other) => (
                <li key={other.id}>
                  <Link to="/consequences/$id" params={{ id: other.id }}>
                    <KindMark kind={other.kind} /> {itemText(other)}
                  </Link>
                  <span>{text.answerCount(other.answers.totalCount)}</span>
                </li>
              ))}
            </ul>
          </Section>
        )}
      </div>
    </div>
  );
}

/** Everybody who got an answer, and whether they may still believe what is no longer true. */
function Recipients({
  answers,
  isComplete,
}: {
  answers: readonly AnswerSummaryFragment[];
  isComplete: boolean;
}) {
  return (
    <Section title={text.recipients}>
      {!isComplete && <p className={styles.muted}>{text.recipientsHint(answers.length)}</p>}
      <ul className={styles.sideList} aria-label={text.recipients}>
        {findLastAnswers(answers).map(({ id, recipient, outdated, validFrom }) => (
          <li key={id}>
            <Link to="/item/$id" params={{ id }}>
              <strong>{recipient}</strong>
            </Link>
            <span>
              <Badge tone={outdated ? "attention" : "good"}>
                {outdated ? text.lastIsOutdated : text.lastIsCurrent}
              </Badge>{" "}
              <Time value={validFrom} />
            </span>
          </li>
        ))}
      </ul>
    </Section>
  );
}
