import { ThumbsDown, ThumbsUp } from "lucide-react";
import { useRead } from "../../api/hooks";
import { AnswerSources, type AnswerFeedback, type ShownItemFragment } from "../../api/operations";
import { useCurate } from "../../curation/useCurate";
import { markCitations } from "../../domain/answers";
import { useScope } from "../../shell/session";
import { useReadTime } from "../../shell/useReadTime";
import { ToggleButton } from "../../ui/Button";
import { ItemRow } from "../../ui/Item";
import { Section } from "../../ui/Page";
import { ErrorPanel, Loaded } from "../../ui/States";
import styles from "./answer.module.css";
import { AnswerRows } from "./AnswerRows";
import itemStyles from "./item.module.css";
import { SourceCard, sourceAnchor } from "./SourceCard";
import { text } from "./text";

type ShownAnswer = Extract<ShownItemFragment, { __typename: "AgentAnswer" }>;

/** Why an agent said that: the question, the answer, and each item as it was given, down to its sentence. */
export function AnswerDetails({ answer }: { answer: ShownAnswer }) {
  const read = useRead(AnswerSources, { id: answer.id, asOf: useReadTime().asOf });
  const sources = read.data?.item?.__typename === "AgentAnswer" ? read.data.item : undefined;
  const query = sources?.executedQuery;
  const queried = sources?.relied.filter(({ label }) => label === query?.label) ?? [];
  const relied = sources?.relied.filter((source) => source.change ?? !queried.includes(source)) ?? [];
  const others = sources?.givenItems.filter(({ reliedOn }) => !reliedOn) ?? [];
  const labels = new Set(relied.flatMap(({ cited, label }) => (cited && label ? [label] : [])));
  if (query) labels.add(query.label);
  return (
    <>
      {answer.outdated && <p className={itemStyles.notice}>{query ? text.outdatedRows : text.outdated}</p>}
      <div className={styles.exchange}>
        {answer.question && (
          <p className={styles.question}>
            <strong>{answer.recipient}</strong>
            {answer.question}
          </p>
        )}
        <p className={styles.answer}>
          <strong>{answer.author ?? text.agent}</strong>
          {markCitations(answer.content ?? "", labels).map((part, index) =>
            part.isLabel ? <Citation key={index} label={part.text} /> : <span key={index}>{part.text}</span>,
          )}
        </p>
        {answer.unknownCitations.length > 0 && (
          <p className={itemStyles.muted}>{text.unknownCitations(answer.unknownCitations)}</p>
        )}
        <Feedback answer={answer} />
      </div>
      {query && <AnswerRows query={query} nodes={queried} />}
      {(!query || relied.length + others.length > 0) && (
        <Section title={relied.some(({ cited }) => cited) ? text.cites : text.wasGiven}>
          <Loaded read={read} lines={4}>
            {() =>
              relied.length ? (
                <ol className={styles.sources}>
                  {relied.map((source, index) => (
                    <SourceCard key={index} source={source} />
                  ))}
                </ol>
              ) : (
                !query && <p className={itemStyles.muted}>{text.givenNothing}</p>
              )
            }
          </Loaded>
          {others.length > 0 && (
            <details className={itemStyles.data}>
              <summary>{text.uncited(others.length)}</summary>
              <ul className={styles.others}>
                {others.map(({ label, item }, index) => (
                  <ItemRow key={index} item={item}>
                    {label && <span>[{label}]</span>}
                  </ItemRow>
                ))}
              </ul>
            </details>
          )}
        </Section>
      )}
    </>
  );
}

/** A label in the text, which leads to its source. A link to a fragment would be relative to the page's base. */
function Citation({ label }: { label: string }) {
  return (
    <button
      type="button"
      className={styles.citation}
      aria-label={text.goToSource(label)}
      onClick={() => document.getElementById(sourceAnchor(label))?.focus()}
    >
      {label}
    </button>
  );
}

function Feedback({ answer: { id, feedback, retiredAt } }: { answer: ShownAnswer }) {
  const curate = useCurate();
  const isPast = useReadTime().asOf !== undefined;
  if (!useScope("WRITE") || isPast || retiredAt) return null;
  const toggle = (value: AnswerFeedback) => ({
    isSelected: feedback === value,
    onChange: (isSelected: boolean) =>
      curate.mutate({
        writes: [{ rateAnswer: { id, feedback: isSelected ? value : null } }],
        done: text.rated,
      }),
  });
  return (
    <>
      <div className={styles.feedback} role="group" aria-label={text.feedback}>
        <ToggleButton {...toggle("HELPFUL")}>
          <ThumbsUp size={14} aria-hidden /> {text.helpful}
        </ToggleButton>
        <ToggleButton {...toggle("WRONG")}>
          <ThumbsDown size={14} aria-hidden /> {text.wrong}
        </ToggleButton>
      </div>
      {curate.error && <ErrorPanel error={curate.error} />}
    </>
  );
}
