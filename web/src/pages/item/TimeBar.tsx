import type { ShownItemFragment } from "../../api/operations";
import { toSpans, type Period } from "../../domain/timeBar";
import { Time } from "../../ui/Time";
import styles from "./item.module.css";
import { text } from "./text";

/** When an item was true in the world, and when this was known, on one scale. */
export function TimeBar({ item }: { item: ShownItemFragment }) {
  const isEvent = ["Event", "AgentAnswer", "AgentCall"].includes(item.__typename);
  // Nothing is known about a forgotten item, so it isn't shown as still true.
  const valid: Period = {
    from: item.validFrom,
    to: isEvent ? item.validFrom : (item.validTo ?? item.retiredAt),
  };
  const recorded: Period = { from: item.recordedAt, to: item.retiredAt };
  const [validSpan, recordedSpan] = toSpans([valid, recorded], new Date());
  return (
    <div className={styles.times}>
      <TimeLine name={isEvent ? text.happened : text.valid} period={valid} span={validSpan} />
      <TimeLine name={text.recorded} period={recorded} span={recordedSpan} />
    </div>
  );
}

function TimeLine({
  name,
  period: { from, to },
  span,
}: {
  name: string;
  period: Period;
  span: ReturnType<typeof toSpans>[number] | undefined;
}) {
  return (
    <div>
      <span className={styles.muted}>{name}</span>{" "}
      <span>
        <Time value={from} />
        {to !== from && <> – {to ? <Time value={to} /> : text.now}</>}
      </span>
      <span className={styles.bar} aria-hidden>
        {span && (
          <span
            data-open={span.isOpen ? "" : undefined}
            style={{ left: `min(${String(span.start)}%, 100% - 4px)`, width: `${String(span.width)}%` }}
          />
        )}
      </span>
    </div>
  );
}
