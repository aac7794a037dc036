import { EntityFacts as EntityFactsQuery, type EntityFactsQuery as Facts } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { toSpans, type Span } from "../../domain/timeBar";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { DoubtMark } from "../../ui/DoubtMark";
import { ItemLink } from "../../ui/Item";
import { Section } from "../../ui/Page";
import { Empty, ErrorPanel, Skeleton } from "../../ui/States";
import { Time } from "../../ui/Time";
import styles from "./item.module.css";
import { text } from "./text";

type Fact = Extract<Facts["items"]["nodes"][number], { __typename: "Fact" }>;

const PAGE_SIZE = 200;

/** What is known about an entity, now and before. Facts with the same predicate stand together, in the order of time. */
export function EntityFacts({ entity }: { entity: string }) {
  const read = usePages(
    EntityFactsQuery,
    { entity, ...useReadTime() },
    { size: PAGE_SIZE, connection: ({ items }) => items },
  );
  const facts = read.rows.filter((item): item is Fact => item.__typename === "Fact");
  const now = new Date();
  const spans = facts.length
    ? toSpans(
        facts.map(({ validFrom, validTo }) => ({ from: validFrom, to: validTo })),
        now,
      )
    : [];
  const groups = new Map<string, { fact: Fact; span: Span | undefined }[]>();
  facts.forEach((fact, index) => {
    const predicate = predicateText(fact);
    groups.set(predicate, [...(groups.get(predicate) ?? []), { fact, span: spans[index] }]);
  });
  return (
    <Section title={text.facts}>
      {read.error && <ErrorPanel error={read.error} onRetry={() => void read.refetch()} />}
      {!read.first && !read.error && <Skeleton />}
      {read.first && !facts.length && <Empty title={text.noFacts} />}
      {facts.length > 0 && (
        <dl className={styles.known}>
          {[...groups].map(([predicate, members]) => (
            <div key={predicate}>
              <dt>{predicate}</dt>
              {members.map(({ fact, span }) => (
                <FactValue key={fact.id} fact={fact} span={span} isOver={isOver(fact, now)} />
              ))}
            </div>
          ))}
        </dl>
      )}
      {read.hasNextPage && (
        <p>
          <Button onPress={() => void read.fetchNextPage()}>{text.more}</Button>
        </p>
      )}
    </Section>
  );
}

function FactValue({ fact, span, isOver }: { fact: Fact; span: Span | undefined; isOver: boolean }) {
  return (
    <dd data-over={isOver ? "" : undefined}>
      <span>
        <ItemLink item={fact}>{fact.object || fact.text}</ItemLink> {!isOver && <DoubtMark fact={fact} />}
      </span>
      <span className={styles.muted}>
        <Time value={fact.validFrom} /> – {fact.validTo ? <Time value={fact.validTo} /> : text.now}
      </span>
      <span className={styles.bar} aria-hidden>
        {span && (
          <span
            style={{ left: `min(${String(span.start)}%, 100% - 4px)`, width: `${String(span.width)}%` }}
          />
        )}
      </span>
    </dd>
  );
}

function predicateText({ predicate, qualifier, negated }: Fact): string {
  return [negated && text.not, predicate?.replaceAll("_", " "), qualifier].filter(Boolean).join(" ");
}

const isOver = ({ validTo }: Fact, now: Date) => validTo !== null && Date.parse(validTo) <= now.getTime();
