import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { useRead } from "../../api/hooks";
import { AnswerContext, type AnswerSummaryFragment, type StreamAnswerFragment } from "../../api/operations";
import { useReadTime } from "../../shell/useReadTime";
import { AnswerBadges, Badge } from "../../ui/Answer";
import { ItemLink } from "../../ui/Item";
import { Loaded } from "../../ui/States";
import { Time } from "../../ui/Time";
import styles from "./item.module.css";
import { text } from "./text";

/** What the agent was given for an answer. The items are read when it is opened. */
export function TurnContext({ answer }: { answer: StreamAnswerFragment }) {
  const [isOpen, setOpen] = useState(false);
  const read = useRead(AnswerContext, { id: answer.id, asOf: useReadTime().asOf }, { isEnabled: isOpen });
  const given = answer.givenItems.filter(({ implied }) => !implied);
  if (!given.length) return null;
  return (
    <li className={styles.turn}>
      <span className={styles.speaker}>
        <strong>{text.context}</strong>
      </span>
      <details className={styles.context} onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>{text.sources(given.length, given.filter(({ cited }) => cited).length)}</summary>
        {isOpen && (
          <Loaded read={read}>
            {({ item }) => (
              <ul>
                {item?.__typename === "AgentAnswer" &&
                  item.givenItems.map(
                    (source, index) =>
                      !source.implied && (
                        <li key={index}>
                          <span className={styles.muted}>{source.label && `[${source.label}]`}</span>
                          <ItemLink item={source.item} />
                          <span>{source.cited && <Badge tone="good">{text.cited}</Badge>}</span>
                        </li>
                      ),
                  )}
              </ul>
            )}
          </Loaded>
        )}
      </details>
    </li>
  );
}

/** A recorded answer that no message of the conversation has. */
export function TurnAnswer({ answer }: { answer: AnswerSummaryFragment }) {
  return (
    <li className={styles.turn}>
      <span className={styles.speaker}>
        <strong>{answer.author ?? text.agent}</strong>
        <Link to="/item/$id" params={{ id: answer.id }}>
          <Time value={answer.validFrom} />
        </Link>
      </span>
      <div className={styles.speech}>
        <p>{answer.content}</p>
        <AnswerNote answer={answer} />
      </div>
    </li>
  );
}

/** Leads from a message to its record as an answer, and says whether that still holds. */
export function AnswerNote({ answer }: { answer: AnswerSummaryFragment }) {
  return (
    <p className={styles.answerNote}>
      <Link to="/item/$id" params={{ id: answer.id }}>
        {text.recordedAnswer}
      </Link>
      <AnswerBadges answer={answer} />
    </p>
  );
}
