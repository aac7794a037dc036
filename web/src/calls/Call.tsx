import { Link } from "@tanstack/react-router";
import { useState } from "react";
import type { ShownCallFragment } from "../api/operations";
import { formatCall, isLong, toBlock, toLine } from "../domain/calls";
import { findDifferences } from "../domain/differences";
import { Badge } from "../ui/Answer";
import { Differences } from "../ui/Differences";
import { ItemLink } from "../ui/Item";
import styles from "./calls.module.css";
import { text } from "./text";

/** A call in a list: what was asked of the tool, what came back, and what it has changed. */
export function Call({ call, isCurrent }: { call: ShownCallFragment; isCurrent?: boolean }) {
  return (
    <li
      className={styles.call}
      data-failed={call.failed ? "" : undefined}
      aria-current={isCurrent || undefined}
    >
      <p className={styles.head}>
        <Link to="/item/$id" params={{ id: call.id }}>
          <code>{formatCall(call)}</code>
        </Link>
        <CallState call={call} />
      </p>
      <Result call={call} />
      <Writes writes={call.writes} />
    </li>
  );
}

/** Says that a call has not succeeded. */
export function CallState({ call: { failed } }: { call: { failed: boolean | null } }) {
  if (failed === null) return <Badge tone="attention">{text.noResult}</Badge>;
  return failed && <Badge tone="danger">{text.failed}</Badge>;
}

function Result({ call: { callResult: result, error } }: { call: ShownCallFragment }) {
  const [isOpen, setOpen] = useState(false);
  if (result === null) return null;
  if (!result.trim()) return <p className={styles.result}>{text.emptyResult}</p>;
  if (!isLong(result)) return <code className={styles.result}>{toLine(result)}</code>;
  return (
    <details className={styles.result} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        {isOpen ? `${text.result}, ${text.size(result.length)}` : <code>{error ?? toLine(result)}</code>}
      </summary>
      {isOpen && <Value value={result} />}
    </details>
  );
}

/** All of a call's arguments or result. */
export function Value({ value }: { value: string }) {
  return (
    <pre className={styles.value} tabIndex={0}>
      {toBlock(value)}
    </pre>
  );
}

/** The nodes that a call has written, with their values before and after it. */
export function Writes({ writes }: Pick<ShownCallFragment, "writes">) {
  return writes.map(({ current, before, after, deleted }) => (
    <div key={current.id} className={styles.write}>
      <p>
        {deleted ? text.deleted : after?.version === 1 ? text.created : text.changed}{" "}
        <ItemLink item={current} />
      </p>
      {after && (before !== null || after.version === 1) && (
        <Differences differences={findDifferences(before?.properties ?? {}, after.properties)} />
      )}
    </div>
  ));
}
