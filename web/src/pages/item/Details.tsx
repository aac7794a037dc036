import type { ReactNode } from "react";
import type { ShownItemFragment } from "../../api/operations";
import { isOwnKind } from "../../domain/kinds";
import { principalName } from "../../domain/principals";
import { propertyLabel } from "../../domain/properties";
import { isSection } from "../../domain/sections";
import { ItemLink } from "../../ui/Item";
import { propertyValue } from "../../ui/propertyValue";
import { Time } from "../../ui/Time";
import { Data } from "./Data";
import { Detail } from "./Detail";
import styles from "./item.module.css";
import { text } from "./text";
import { TimeBar } from "./TimeBar";

/** Properties that the page shows in another place. */
const SHOWN = new Set(
  [
    ["text", "content", "title", "name", "author", "external_key", "metadata"],
    ["subject", "object", "predicate", "qualifier", "negated", "happened_from", "happened_to"],
    ["status", "due_at", "remind_at", "progress", "priority", "assignee", "description", "result"],
    ["monthly_counts", "input", "command", "question", "unknown_citations", "executed_query"],
  ].flat(),
);
const SHOWN_OF_CALL = new Set(["tool", "arguments", "failed", "error"]);

/** The frame of every item: its times, owner and visibility, labels and further properties. */
export function Details({ item }: { item: ShownItemFragment }) {
  const { provenance, retirement } = item;
  const author = "author" in item ? item.author : null;
  const stream = item.__typename === "Event" ? item.eventStream : "stream" in item && item.stream;
  return (
    <aside className={styles.aside} aria-label={text.details}>
      {retirement && (
        <p className={styles.notice}>
          <strong>{text.forgotten}</strong> <Time value={retirement.recordedAt} /> {text.by}{" "}
          {principalName(retirement.actor)}
          {retirement.reason && `: ${retirement.reason}`}
          <br />
          {text.forgottenHint}
        </p>
      )}
      {item.sharedBy && <p className={styles.notice}>{text.sharedBy(item.sharedBy)}</p>}
      <Validity item={item} />
      <TimeBar item={item} />
      <dl className={styles.details}>
        <Detail name={text.kind}>{item.kind}</Detail>
        <Detail name={text.author}>{author}</Detail>
        {stream && (
          <Detail name={isSection(item) ? text.document : text.stream}>
            <ItemLink item={stream} />
          </Detail>
        )}
        <Detail name={text.happening}>{happening(item)}</Detail>
        <Detail name={text.labels}>{item.labels.join(", ")}</Detail>
        {Object.entries(item.properties as Record<string, unknown>)
          .filter(([name]) => !isOwnKind(item.kind) && !SHOWN.has(name))
          .filter(([name]) => item.__typename !== "AgentCall" || !SHOWN_OF_CALL.has(name))
          .map(([name, value]) => (
            <Detail key={name} name={propertyLabel(name)}>
              {propertyValue(value)}
            </Detail>
          ))}
        <Detail name={text.owner}>{principalName(item.owner)}</Detail>
        <Detail name={text.visibility}>{text.domains[item.domain]}</Detail>
        <Detail name={text.recordedBy}>
          {principalName(provenance.actor)}
          {provenance.reason && `: ${provenance.reason}`}
        </Detail>
        {item.usage.lastFoundAt && (
          <Detail name={text.usage}>
            {text.searches(item.usage.searchCount)} <Time value={item.usage.lastFoundAt} />
          </Detail>
        )}
        {item.usage.citeCount > 0 && <Detail name={text.citedBy}>{text.citations(item.usage)}</Detail>}
        {item.usage.activation > 0 && (
          <Detail name={text.activation}>{item.usage.activation.toFixed(2)}</Detail>
        )}
        <Detail name={text.externalKey}>{item.externalKey}</Detail>
        <Detail name={text.id}>
          <code>{item.id}</code>
        </Detail>
      </dl>
      <Data value={item.metadata} title={text.metadata} />
      {item.__typename !== "AgentCall" && <Data value={item.properties} title={text.properties} />}
    </aside>
  );
}

/** Says that an item is not true now. */
function Validity({ item: { __typename, validFrom, validTo } }: { item: ShownItemFragment }) {
  const now = new Date().toISOString();
  if (__typename === "Event") return null;
  if (validTo && validTo <= now)
    return (
      <p className={styles.notice}>
        {text.ended} <Time value={validTo} />
      </p>
    );
  if (validFrom > now)
    return (
      <p className={styles.notice}>
        {text.upcoming} <Time value={validFrom} />
      </p>
    );
  return null;
}

/** Return the time of which a memory or fact tells, if it is known. */
function happening(item: ShownItemFragment): ReactNode {
  if (!("happenedFrom" in item) || !item.happenedFrom) return null;
  return (
    <>
      <Time value={item.happenedFrom} />
      {item.happenedTo && (
        <>
          {" "}
          – <Time value={item.happenedTo} />
        </>
      )}
    </>
  );
}
