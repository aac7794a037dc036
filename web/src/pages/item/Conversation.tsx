import { useSearch } from "@tanstack/react-router";
import { useEffect, useRef } from "react";
import { useRead } from "../../api/hooks";
import {
  StreamAnswers,
  StreamPlace,
  StreamTurns,
  type StreamAnswerFragment,
  type StreamEventFragment,
} from "../../api/operations";
import { usePages } from "../../api/usePages";
import { Value } from "../../calls/Call";
import { CallGroup } from "../../calls/CallGroup";
import { isLong } from "../../domain/calls";
import { itemText } from "../../domain/kinds";
import { turnText } from "../../domain/sections";
import { arrangeTranscript } from "../../domain/transcript";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { ItemLink } from "../../ui/Item";
import { Section } from "../../ui/Page";
import { Empty, ErrorPanel, Skeleton } from "../../ui/States";
import styles from "./item.module.css";
import { text } from "./text";
import { Turn } from "./Turn";
import { AnswerNote, TurnAnswer, TurnContext } from "./TurnAnswer";

const PAGE_SIZE = 50;

/** The events of a stream, with its calls and recorded answers, and with what was derived from each event in the margin.
 * It is read further as the reader scrolls. With `event` in the address it opens there. */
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
  const answers = useAnswers(stream, hasNextPage ? rows.at(-1)?.recordedAt : undefined);

  // A page starts after the event of the address, so the one before it has to be read as well.
  const needsPrevious =
    Boolean(start) && hasPreviousPage && !isFetching && !rows.some(({ id }) => id === event);
  useEffect(() => {
    if (needsPrevious) void fetchPreviousPage();
  }, [needsPrevious, fetchPreviousPage]);

  if (turns.error) return <ErrorPanel error={turns.error} onRetry={() => void turns.refetch()} />;
  if (!turns.first || needsPrevious) return <Skeleton lines={10} />;
  if (!rows.length) return <Empty title={text.emptyStream} />;
  const entries = arrangeTranscript(rows, answers.rows, {
    hasEarlier: hasPreviousPage,
    hasLater: hasNextPage,
  });
  return (
    <Section title={text.conversation}>
      {hasPreviousPage && (
        <p>
          <Button onPress={() => void fetchPreviousPage()}>{text.earlier}</Button>
        </p>
      )}
      <ol className={styles.turns}>
        {entries.map((entry) => {
          switch (entry.type) {
            case "message":
              return (
                <StreamTurn
                  key={entry.key}
                  turn={entry.event}
                  answer={entry.answer}
                  isCurrent={entry.event.id === event}
                />
              );
            case "calls":
              return <TurnCalls key={entry.key} events={entry.events} currentEvent={event} />;
            case "context":
              return <TurnContext key={entry.key} answer={entry.answer} />;
            case "answer":
              return <TurnAnswer key={entry.key} answer={entry.answer} />;
          }
        })}
      </ol>
      {answers.error && <ErrorPanel error={answers.error} onRetry={() => void answers.refetch()} />}
      {hasNextPage && <More isBusy={isFetching} onMore={() => void fetchNextPage()} />}
    </Section>
  );
}

/** Read the recorded answers of a stream up to a time, or all of them. */
function useAnswers(stream: string, until: string | undefined) {
  const answers = usePages(
    StreamAnswers,
    { stream, asOf: useReadTime().asOf },
    { connection: (result) => result.answers, size: PAGE_SIZE },
  );
  const { rows, hasNextPage, isFetching, isError, fetchNextPage } = answers;

  const isBehind = until === undefined || Date.parse(rows.at(-1)?.recordedAt ?? until) <= Date.parse(until);
  const needsMore = hasNextPage && isBehind && !isFetching && !isError;
  useEffect(() => {
    if (needsMore) void fetchNextPage();
  }, [needsMore, fetchNextPage]);
  return answers;
}

function TurnCalls({ events, currentEvent }: { events: StreamEventFragment[]; currentEvent?: string }) {
  const row = useRef<HTMLLIElement>(null);
  const hasCurrent = events.some(({ id }) => id === currentEvent);
  useEffect(() => {
    if (hasCurrent)
      (row.current?.querySelector("[aria-current]") ?? row.current)?.scrollIntoView({ block: "center" });
  }, [hasCurrent]);
  return (
    <li ref={row} className={styles.turn}>
      <span className={styles.speaker}>
        <strong>{text.tools}</strong>
      </span>
      <CallGroup events={events} currentEvent={currentEvent} />
    </li>
  );
}

interface StreamTurnProps {
  turn: StreamEventFragment;
  answer?: StreamAnswerFragment;
  isCurrent: boolean;
}

function StreamTurn({ turn, answer, isCurrent }: StreamTurnProps) {
  const row = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (isCurrent) row.current?.scrollIntoView({ block: "center" });
  }, [isCurrent]);
  const { derivedItems } = turn;
  return (
    <Turn turn={turn} isCurrent={isCurrent}>
      <div ref={row} className={styles.annotated}>
        <div>
          <Words turn={turn} />
          {answer && <AnswerNote answer={answer} />}
        </div>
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

/** The text of an event. A call or result has no item if the tenant doesn't read it, or if it was forgotten. */
function Words({ turn }: { turn: StreamEventFragment }) {
  const words = turnText(turn);
  if (turn.erased) return <p>{text.sourceErased}</p>;
  if (!words) return <p className={styles.muted}>{text.unreadCall}</p>;
  if (turn.role !== "tool" || !isLong(words)) return <p>{words}</p>;
  return (
    <details className={styles.data}>
      <summary>{text.unreadResult(words.length)}</summary>
      <Value value={words} />
    </details>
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
