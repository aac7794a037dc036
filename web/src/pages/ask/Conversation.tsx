import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { useRead } from "../../api/hooks";
import { EventContext } from "../../api/operations";
import { markQuote } from "../../domain/marks";
import { turnText } from "../../domain/sections";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { Empty, Loaded } from "../../ui/States";
import { Time } from "../../ui/Time";
import styles from "./ask.module.css";
import { Marked } from "./Marked";
import { text } from "./text";

/** Events before and after the one that a hit quotes: at first, and after each request for more. */
const DISTANCES = [2, 10, 50];

/** What was said before and after an event in its stream, with the quote marked. */
export function Conversation({ event, quote }: { event: string; quote: string }) {
  const [step, setStep] = useState(0);
  const { asOf } = useReadTime();
  const distance = DISTANCES[step] ?? 0;
  const read = useRead(EventContext, { event, distance, asOf });
  return (
    <Loaded read={read} lines={5}>
      {({ event: source }) =>
        source ? (
          <div className={styles.conversation}>
            <ol>
              {source.context.map((turn) => (
                <li key={turn.id} aria-current={turn.id === event || undefined}>
                  <span className={styles.speaker}>
                    {turn.author ?? turn.role} <Time value={turn.validFrom} />
                  </span>
                  <p>
                    <Marked segments={markQuote(turnText(turn), turn.id === event ? quote : "")} />
                  </p>
                </li>
              ))}
            </ol>
            <p className={styles.toggles}>
              {step + 1 < DISTANCES.length && source.context.length > distance && (
                <Button emphasis="quiet" onPress={() => setStep(step + 1)}>
                  {text.earlierAndLater}
                </Button>
              )}
              <Link to="/item/$id" params={{ id: source.stream.id }}>
                {text.wholeStream} {source.stream.name}
              </Link>
            </p>
          </div>
        ) : (
          <Empty title={text.eventGone} />
        )
      }
    </Loaded>
  );
}
