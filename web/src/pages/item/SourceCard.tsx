import { Link } from "@tanstack/react-router";
import type { ReliedSourceFragment } from "../../api/operations";
import { itemText, storedText } from "../../domain/kinds";
import { plainText } from "../../domain/markdown";
import { principalName } from "../../domain/principals";
import { isSection } from "../../domain/sections";
import { Badge } from "../../ui/Answer";
import { KindMark } from "../../ui/Item";
import { Time } from "../../ui/Time";
import { WordDiff } from "../../ui/WordDiff";
import styles from "./answer.module.css";
import { NewSections } from "./NewSections";
import { text } from "./text";

/** Return the ID of the element that shows the source with a label. */
export function sourceAnchor(label: string): string {
  return `source-${label}`;
}

/** An item as an answer was given it, what has happened to it since, and where it was said. */
export function SourceCard({ source }: { source: ReliedSourceFragment }) {
  const { label, implied, change, item, current } = source;
  const cause = current.retirement ?? current.provenance;
  const sentences = item.lineage.nodes.filter((node) => node.item.__typename === "Event" && node.passage);
  return (
    <li
      className={styles.source}
      id={label && !implied ? sourceAnchor(label) : undefined}
      tabIndex={-1}
      data-changed={change ? "" : undefined}
      data-implied={implied ? "" : undefined}
    >
      <span className={styles.label}>{!implied && label && `[${label}]`}</span>
      <div className={styles.sourceBody}>
        <Link to="/item/$id" params={{ id: item.id }} className={styles.given}>
          <KindMark kind={item.kind} /> {implied && `${text.tells(label ?? "")} `}
          {itemText(item)}
        </Link>
        {change && (
          <div>
            <p className={styles.small}>
              <Badge tone="attention">{text.sourceChanges[change as keyof typeof text.sourceChanges]}</Badge>{" "}
              <Time value={cause.recordedAt} /> {text.by} {principalName(cause.actor)}
              {cause.reason && `: ${cause.reason}`}
            </p>
            {itemText(item) !== itemText(current) && (
              <WordDiff before={itemText(item)} after={itemText(current)} />
            )}
            {item.__typename === "Memory" && isSection(item) && item.stream && current.retiredAt && (
              <NewSections section={storedText(item)} stream={item.stream.id} removedAt={current.retiredAt} />
            )}
          </div>
        )}
        {!implied && isSection(item) && item.__typename === "Memory" && item.stream && (
          <p className={styles.small}>
            <Link
              to="/documents/$id"
              params={{ id: item.stream.id }}
              search={current.retiredAt ? {} : { section: item.id }}
            >
              {current.retiredAt ? text.currentDocument : text.inDocument}
            </Link>
          </p>
        )}
        {!implied &&
          !isSection(item) &&
          sentences.map(({ item: event, passage }, index) => (
            <p key={index} className={styles.small}>
              <Link to="/item/$id" params={{ id: event.id }}>
                {text.saidBy(("author" in event && (event.author ?? event.role)) || "")}{" "}
                <Time value={event.validFrom} />
              </Link>
              {passage?.text !== itemText(item) && (
                <q className={styles.sentence}>
                  {isSection(event) ? plainText(passage?.text ?? "") : passage?.text}
                </q>
              )}
            </p>
          ))}
        <p className={styles.small}>
          <Link to="/consequences/$id" params={{ id: item.id }}>
            {current.answers.totalCount ? text.reliedOnBy(current.answers.totalCount) : text.consequences}
          </Link>
        </p>
      </div>
    </li>
  );
}
