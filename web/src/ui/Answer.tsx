import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { AnswerSummaryFragment } from "../api/operations";
import styles from "./answer.module.css";
import { Time } from "./Time";

const FEEDBACK = { HELPFUL: "Rated helpful", WRONG: "Rated wrong" } as const;

/** A word for a state, on its colour. */
export function Badge({
  tone,
  children,
}: {
  tone: "attention" | "danger" | "good" | "plain";
  children: ReactNode;
}) {
  return (
    <span className={styles.badge} data-tone={tone}>
      {children}
    </span>
  );
}

export function AnswerBadges({
  answer: { citesNothing, outdated, feedback },
}: {
  answer: AnswerSummaryFragment;
}) {
  return (
    <>
      {citesNothing && <Badge tone="plain">Cites nothing</Badge>}
      {outdated && <Badge tone="attention">Outdated</Badge>}
      {feedback && <Badge tone={feedback === "WRONG" ? "danger" : "good"}>{FEEDBACK[feedback]}</Badge>}
    </>
  );
}

/** An answer in a list: the question, the answer, who got it and when. `children` follow it. */
export function AnswerRow({ answer, children }: { answer: AnswerSummaryFragment; children?: ReactNode }) {
  const { id, question, content, recipient, author, validFrom } = answer;
  return (
    <li className={styles.row}>
      <div className={styles.exchange}>
        {question && <p className={styles.question}>{question}</p>}
        <Link to="/item/$id" params={{ id }} className={styles.content}>
          {content}
        </Link>
        {children}
      </div>
      <div className={styles.meta}>
        <span>
          {author && `${author} `}to <strong>{recipient}</strong>
        </span>
        <Time value={validFrom} />
        <AnswerBadges answer={answer} />
      </div>
    </li>
  );
}

export function AnswerList({ answers }: { answers: readonly AnswerSummaryFragment[] }) {
  return (
    <AnswerRows>
      {answers.map((answer) => (
        <AnswerRow key={answer.id} answer={answer} />
      ))}
    </AnswerRows>
  );
}

export function AnswerRows({ children }: { children: ReactNode }) {
  return <ul className={styles.list}>{children}</ul>;
}
