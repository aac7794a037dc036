import { Link } from "@tanstack/react-router";
import { createContext, use, type ReactNode } from "react";
import type { CitedSentenceFragment } from "../../api/operations";
import { LineActions } from "../../curation/ItemActions";
import { Time } from "../../ui/Time";
import { useRights } from "./useRights";
import { text } from "./text";
import styles from "./users.module.css";

/** The name of the user whose page it is. Other speakers are named in their lines. */
export const UserName = createContext<string | null | undefined>(undefined);

interface TrackedLineProps {
  item: {
    id: string;
    owner: string;
    isDerived: boolean;
    speaker: string | null;
    sentences: readonly CitedSentenceFragment[];
  };
  title: string;
  /** What follows the title in its line. */
  note?: ReactNode;
  /** A button beside the menu, for those who may change the item. */
  action?: ReactNode;
  /** Whether later words that may have ended it still matter. */
  showsDoubts?: boolean;
  children?: ReactNode;
}

/** A task, goal, amount or thread in a list. It opens to its sentences, and has the menu that corrects it. */
export function TrackedLine({ item, title, note, action, showsDoubts = false, children }: TrackedLineProps) {
  const { id, isDerived, speaker, sentences } = item;
  const { canChange } = useRights(item.owner);
  const name = use(UserName);
  const sources = sentences.filter(({ isDoubt }) => !isDoubt);
  const doubts = sentences.filter(({ isDoubt }) => isDoubt && showsDoubts);
  return (
    <li className={styles.fact}>
      <div>
        <Link to="/item/$id" params={{ id }}>
          {title}
        </Link>{" "}
        <span className={styles.aside}>
          {note} {speaker && speaker !== name && text.speaker(speaker)}
        </span>
      </div>
      {canChange && (
        <span className={styles.actions}>
          {action}
          <LineActions id={id} title={title} />
        </span>
      )}
      <div className={styles.below}>
        {children}
        {doubts.map((doubt) => (
          <Link
            key={doubt.memory.id}
            to="/item/$id"
            params={{ id: (doubt.event ?? doubt.memory).id }}
            className={styles.doubt}
          >
            {text.mayHaveEnded} <Time value={doubt.saidAt} />: <q>{doubt.text}</q>
          </Link>
        ))}
        {(isDerived || sources.length > 0) && (
          <details className={styles.sources}>
            <summary>{text.sources(sources.length, isDerived)}</summary>
            <ol>
              {sources.map((source, index) => (
                <li key={index}>
                  <Link
                    to="/item/$id"
                    params={{ id: (source.event ?? source.memory).id }}
                    className={styles.sentence}
                  >
                    <Time value={source.saidAt} />: <q>{source.text}</q>
                  </Link>
                </li>
              ))}
            </ol>
          </details>
        )}
      </div>
    </li>
  );
}
