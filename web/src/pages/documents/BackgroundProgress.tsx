import { useRead } from "../../api/hooks";
import { DocumentWork, type DocumentWorkQuery } from "../../api/operations";
import styles from "./documents.module.css";
import { text } from "./text";

const POLL_MS = 2_000;

const isAtWork = ({ documentProgress }: DocumentWorkQuery) =>
  documentProgress.sectionsWithoutVectors + documentProgress.unreadSections > 0;

/** How far the vectors, entities and facts of the documents are. It shows nothing once they are complete. */
export function BackgroundProgress() {
  const { data } = useRead(DocumentWork, {}, { pollMs: (result) => isAtWork(result) && POLL_MS });
  if (!data || !isAtWork(data)) return null;

  const { sections, sectionsWithoutVectors, unreadSections, secondsLeft, problem } = data.documentProgress;
  return (
    <div className={styles.progress}>
      <p role="status">
        {text.foundByWords} {problem ? text.waits(problem) : text.timeLeft(secondsLeft ?? 0)}
      </p>
      {sectionsWithoutVectors > 0 && (
        <Stage name={text.vectors} waiting={sectionsWithoutVectors} count={sections} />
      )}
      <Stage name={text.entities} waiting={unreadSections} count={sections} />
    </div>
  );
}

function Stage({ name, waiting, count }: { name: string; waiting: number; count: number }) {
  const done = Math.max(count - waiting, 0);
  return (
    <div className={styles.stage}>
      <span>{name}</span>
      <progress value={done} max={count} aria-label={name} />
      <span className={styles.muted}>{text.sectionsDone(done, count)}</span>
    </div>
  );
}
