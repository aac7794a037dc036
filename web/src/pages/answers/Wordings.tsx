import type { AnswerSummaryFragment, ConsequencesQuery, WhoAndWhyFragment } from "../../api/operations";
import { groupByWording } from "../../domain/answers";
import { itemText } from "../../domain/kinds";
import { principalName } from "../../domain/principals";
import { AnswerList, Badge } from "../../ui/Answer";
import { KindMark } from "../../ui/Item";
import { Section } from "../../ui/Page";
import { Time } from "../../ui/Time";
import { WordDiff } from "../../ui/WordDiff";
import styles from "./answers.module.css";
import { text } from "./text";

interface WordingsProps {
  item: NonNullable<ConsequencesQuery["item"]>;
  uses: readonly { version: number; answer: AnswerSummaryFragment }[];
  /** Whether `uses` has all answers. */
  isComplete: boolean;
}

/** The history of an item, newest first: each text that it had, with the answers that were given this text. */
export function Wordings({ item, uses, isComplete }: WordingsProps) {
  const versions = item.history.map((version) => ({ ...version, text: itemText(version) }));
  const wordings = groupByWording(versions, uses);
  const endedAt = item.validTo && item.validTo <= new Date().toISOString() ? item.validTo : null;
  const isCurrent = !item.retirement && !endedAt;
  const steps = wordings.map(({ first, answers }, index) => {
    const isLast = index === wordings.length - 1;
    return (
      <li key={first.version} data-state={isLast && isCurrent ? "current" : "past"}>
        <p className={styles.change}>
          <Change what={index ? text.corrected : text.recorded} change={first.provenance} />{" "}
          {isLast && isCurrent && <Badge tone="good">{text.current}</Badge>}
        </p>
        <p className={styles.wording}>
          <KindMark kind={item.kind} />
          <span>
            <WordDiff before={wordings[index - 1]?.first.text ?? first.text} after={first.text} />
          </span>
        </p>
        <AnswerGroup title={text.citedBy} answers={answers.filter(({ citesNothing }) => !citesNothing)} />
        <AnswerGroup title={text.givenTo} answers={answers.filter(({ citesNothing }) => citesNothing)} />
        {!answers.length && isComplete && <p className={styles.muted}>{text.unused}</p>}
      </li>
    );
  });
  return (
    <ol className={styles.timeline} aria-label={text.timeline}>
      {!isCurrent && (
        <li data-state="ended">
          <p className={styles.change}>
            {item.retirement && <Change what={text.forgotten} change={item.retirement} />}
            {!item.retirement && endedAt && (
              <>
                <strong>{text.ended}</strong> <Time value={endedAt} />
              </>
            )}
          </p>
        </li>
      )}
      {steps.reverse()}
    </ol>
  );
}

function AnswerGroup({ title, answers }: { title: string; answers: readonly AnswerSummaryFragment[] }) {
  if (!answers.length) return null;
  return (
    <Section title={title}>
      <AnswerList answers={answers} />
    </Section>
  );
}

function Change({
  what,
  change: { actor, reason, recordedAt },
}: {
  what: string;
  change: Omit<WhoAndWhyFragment, "__typename">;
}) {
  return (
    <>
      <strong>{what}</strong> <Time value={recordedAt} /> {text.by} {principalName(actor)}
      {reason && `: ${reason}`}
    </>
  );
}
