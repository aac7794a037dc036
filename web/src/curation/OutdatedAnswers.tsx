import { useEffect, useState } from "react";
import { useRead } from "../api/hooks";
import { PreviewAnswers, type WriteInput } from "../api/operations";
import { AnswerList } from "../ui/Answer";
import styles from "./curation.module.css";
import { text } from "./text";

/** How long a write must stay the same until it is previewed: it changes with each key that is typed. */
const PAUSE_MS = 250;

/** The answers that relied on what a write would change. A write that would be refused shows none. */
export function OutdatedAnswers({ write }: { write: WriteInput }) {
  const json = JSON.stringify(write);
  const [settled, setSettled] = useState(json);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(json), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [json]);
  const answers = useRead(PreviewAnswers, { write: JSON.parse(settled) as WriteInput }).data?.writePreview
    .outdatedAnswers;
  if (!answers?.totalCount) return null;
  return (
    <section aria-label={text.outdatedAnswers} className={styles.attention}>
      <p>{text.outdates(answers.totalCount)}</p>
      <AnswerList answers={answers.nodes} />
      {answers.totalCount > answers.nodes.length && (
        <p>{text.more(answers.totalCount - answers.nodes.length)}</p>
      )}
    </section>
  );
}
