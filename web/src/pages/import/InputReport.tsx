import { CodeText } from "../../ui/CodeText";
import { Section } from "../../ui/Page";
import styles from "./import.module.css";
import { text } from "./text";
import type { Input } from "./upload";

/** What was recognized in a file: its format, its first records, what is skipped, and its errors. */
export function InputReport({ input }: { input: Input }) {
  const skipped = Object.entries(input.skipped).map(
    ([reason, count]) => `${reason}: ${count.toLocaleString()}`,
  );
  return (
    <Section title={input.name}>
      {input.format && (
        <p>
          <strong>{input.format}</strong>
          {input.records > 0 && `: ${input.summary}`}
        </p>
      )}
      {input.firstRecords.length > 0 && (
        <table className={styles.table} aria-label={text.firstRecords}>
          <thead>
            <tr>
              {text.columns.map((title) => (
                <th key={title}>{title}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {input.firstRecords.map((record, index) => (
              <tr key={index}>
                <td>{record.stream || <em>{record.kind}</em>}</td>
                {/* As it will be recorded, with its offset: this is where a wrong answer shows. */}
                <td>{record.time.replace("T", " ").replace(/\.\d+/, "")}</td>
                <td>{record.author}</td>
                <td>{record.text}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {[...input.notices, ...(skipped.length ? [`${text.skipped} ${skipped.join("; ")}`] : [])].map(
        (note) => (
          <p key={note} className={styles.meta}>
            {note}
          </p>
        ),
      )}
      {Object.entries(input.skippedExamples).map(([reason, example]) => (
        <p key={reason} className={styles.meta}>
          {text.example(reason, example)}
        </p>
      ))}
      {input.refused > 0 && (
        <ul className={styles.problems} aria-label={text.refused(input.refused)}>
          {input.problems.map(({ location, place, message, hint, option }, index) => (
            <li key={index}>
              {(place || location !== input.name) && (
                <code>{place ? `${location}: ${place}` : location}: </code>
              )}
              <CodeText>{message}</CodeText>
              {/* The hint would name an option of the command line; here a field asks for it. */}
              {hint && !option && <CodeText>{` (${hint})`}</CodeText>}
            </li>
          ))}
          {input.refused > input.problems.length && (
            <li>{text.moreProblems(input.refused - input.problems.length)}</li>
          )}
        </ul>
      )}
    </Section>
  );
}
