import { Link } from "@tanstack/react-router";
import { useState } from "react";
import type { LineageStepFragment } from "../../api/operations";
import { plainText } from "../../domain/markdown";
import { markQuote, type Segment } from "../../domain/marks";
import { markPassages, shortenSegments } from "../../domain/passages";
import { findQuote } from "../../domain/quote";
import { isSection, turnText } from "../../domain/sections";
import { Button } from "../../ui/Button";
import styles from "./item.module.css";
import { text } from "./text";
import { Turn } from "./Turn";

interface EventQuoteProps {
  event: Extract<LineageStepFragment["item"], { __typename: "Event" }>;
  passages: readonly { start: number; end: number }[];
}

/** An event with the passages that were used, between the events before and after it. */
export function EventQuote({ event, passages }: EventQuoteProps) {
  const [isWhole, setWhole] = useState(false);
  const { name, externalKey, id } = event.eventStream;
  const segments = isSection(event)
    ? markSection(event, passages)
    : markPassages(event.content ?? "", passages);
  const shortened = shortenSegments(segments);
  const isShortened = shortened.some((segment, index) => segment.text !== segments[index]?.text);
  // The events of a document are in the order of their changes, so their neighbours say nothing.
  const turns = event.context.length && !isSection(event) ? event.context : [event];
  return (
    <figure className={styles.quote}>
      <figcaption>
        {text.inStream}{" "}
        <Link to="/item/$id" params={{ id }} search={{ event: event.id }}>
          {name ?? externalKey ?? id}
        </Link>
      </figcaption>
      <ol className={styles.turns}>
        {turns.map((turn) =>
          turn.id === event.id ? (
            <Turn key={turn.id} turn={turn} isCurrent>
              {(isWhole ? segments : shortened).map((segment, index) =>
                segment.isMarked ? (
                  <mark key={index}>{segment.text}</mark>
                ) : (
                  <span key={index}>{segment.text}</span>
                ),
              )}
              {isShortened && !isWhole && (
                <Button emphasis="quiet" onPress={() => setWhole(true)}>
                  {text.whole}
                </Button>
              )}
            </Turn>
          ) : (
            <Turn key={turn.id} turn={turn} isBrief />
          ),
        )}
      </ol>
    </figure>
  );
}

/** Mark the first passage in the words of a section. Its offsets count the Markdown too. */
function markSection(event: EventQuoteProps["event"], passages: EventQuoteProps["passages"]): Segment[] {
  const { quoted } = findQuote(event.content ?? "", passages[0]);
  return markQuote(turnText(event), plainText(quoted));
}
