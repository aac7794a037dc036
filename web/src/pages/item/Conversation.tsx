import { useSearch } from "@tanstack/react-router";
import { useEffect, useRef } from "react";
import { useRead } from "../../api/hooks";
import { StreamPlace, StreamTurns, type StreamTurnsQuery } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { CLAIM_KIND } from "../../domain/claims";
import { itemText } from "../../domain/kinds";
import { turnText } from "../../domain/sections";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { ItemLink } from "../../ui/Item";
import { Section } from "../../ui/Page";
import { Empty, ErrorPanel, Skeleton } from "../../ui/States";
import styles from "./item.module.css";
import { text } from "./text";
import { Turn } from "./Turn";

type StreamEvent = StreamTurnsQuery["events"]["nodes"][number];

const PAGE_SIZE = 50;

/** The events of a stream, with what was derived from each in the margin. It is read further as the reader scrolls.
 * With `event` in the address it opens there. */
export function Conversation({ stream }: { stream: string }) {
  const { event } = useSearch({ from: "/item/$id" });
  const readTime = useReadTime();
  const place = useRead(
    StreamPlace,
    { stream, event: event ?? "", asOf: readTime.asOf },
    { isEnabled: event !== undefined },
  );
  const start = event && place.data?.events.pageInfo.startCursor;
  const turns = usePages(
    StreamTurns,
    { stream, ...readTime },
    {
      connection: ({ events }) => events,
      size: PAGE_SIZE,
      start,
      isEnabled: event === undefined || place.data !== undefined,
    },
  );
  const { rows, hasNextPage, hasPreviousPage, fetchNextPage, fetchPreviousPage, isFetching } = turns;

  // A page starts after the event of the address, so the one before it has to be read as well.
  const needsPrevious =
    Boolean(start) && hasPreviousPage && !isFetching && !rows.some(({ id }) => id === event);
  useEffect(() => {
    if (needsPrevious) void fetchPreviousPage();
  }, [needsPrevious, fetchPreviousPage]);

  if (turns.error) return <ErrorPanel error={turns.error} onRetry={() => void turns.refetch()} />;
  if (!turns.first || needsPrevious) return <Skeleton lines={10} />;
  if (!rows.length) return <Empty title={text.emptyStream} />;
  return (
    <Section title={text.conversation}>
      {hasPreviousPage && (
        <p>
          <Button onPress={() => void fetchPreviousPage()}>{text.earlier}</Button>
        </p>
      )}
      <ol className={styles.turns}>
        {rows.map((turn) => (
          <StreamTurn key={turn.id} turn={turn} isCurrent={turn.id === event} />
        ))}
      </ol>
      {hasNextPage && <More isBusy={isFetching} onMore={() => void fetchNextPage()} />}
    </Section>
  );
}

function StreamTurn({ turn, isCurrent }: { turn: StreamEvent; isCurrent: boolean }) {
  const row = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (isCurrent) row.current?.scrollIntoView({ block: "center" });
  }, [isCurrent]);
  const derivedItems = turn.derivedItems.filter(({ kind }) => kind !== CLAIM_KIND);
  return (
    <Turn turn={turn} isCurrent={isCurrent}>
      <div ref={row} className={styles.annotated}>
        <p>{turn.erased ? text.sourceErased : turnText(turn)}</p>
        {derivedItems.length > 0 && (
          <ul className={styles.margin} aria-label={text.derived}>
            {derivedItems.map((item) => (
              <li key={item.id}>
                <ItemLink item={item}>
                  {itemText(item) === turnText(turn) ? item.kind : itemText(item)}
                </ItemLink>
              </li>
            ))}
          </ul>
        )}
      </div>
    </Turn>
  );
}

/** A button that presses itself when it comes into view. */
function More({ isBusy, onMore }: { isBusy: boolean; onMore: () => void }) {
  const end = useRef<HTMLParagraphElement>(null);
  useEffect(() => {
    if (isBusy || !end.current) return;
    const observer = new IntersectionObserver(([entry]) => entry?.isIntersecting && onMore(), {
      rootMargin: "600px",
    });
    observer.observe(end.current);
    return () => observer.disconnect();
  }, [isBusy, onMore]);
  return (
    <p ref={end}>
      <Button isPending={isBusy} onPress={onMore}>
        {text.later}
      </Button>
    </p>
  );
}
