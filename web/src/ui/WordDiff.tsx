import { diffWords } from "../domain/wordDiff";
import styles from "./wordDiff.module.css";

/** A text with what was removed from it and added to it. A value without spaces is replaced as a whole. */
export function WordDiff({ before, after }: { before: string; after: string }) {
  if (before !== after && [before, after].every((value) => /^\S+$/.test(value)))
    return (
      <span className={styles.diff}>
        <del>{before}</del> <span>→</span> <ins>{after}</ins>
      </span>
    );
  return (
    <span className={styles.diff}>
      {diffWords(before, after).map(({ text, change }, index) => {
        if (change === "added") return <ins key={index}>{text}</ins>;
        if (change === "removed") return <del key={index}>{text}</del>;
        return <span key={index}>{text}</span>;
      })}
    </span>
  );
}
