import { Link } from "@tanstack/react-router";
import styles from "./documents.module.css";
import { text } from "./text";

export interface Change {
  messages: readonly string[];
  outdatedAnswerIds: readonly string[];
}

/** What the last change has done. The element is always there, so that screen readers announce its content. */
export function ChangeReport({ change }: { change?: Change }) {
  return (
    <div role="status" className={styles.report}>
      {change?.messages.map((message) => (
        <p key={message}>{message}</p>
      ))}
      {change && change.outdatedAnswerIds.length > 0 && (
        <Link to="/answers" search={{ show: "outdated" }}>
          {text.outdated(change.outdatedAnswerIds.length)}
        </Link>
      )}
    </div>
  );
}
