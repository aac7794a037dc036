import type { GoalTargetFragment } from "../../api/operations";
import { formatAmount, formatDay } from "../../domain/amounts";
import { text } from "./text";
import styles from "./users.module.css";

/** The sums of a goal's latest periods as bars, with the target as a line across them. */
export function GoalChart({ goal: { target, period, isMaximum, periods } }: { goal: GoalTargetFragment }) {
  const unit = periods[0]?.unit;
  if (target === null || unit === undefined) return null;
  const scale = Math.max(target, ...periods.map(({ total }) => total)) || 1;
  const percent = (value: number) => `${String((100 * Math.max(0, value)) / scale)}%`;
  return (
    <figure className={styles.chart}>
      <ol>
        {periods.map(({ firstDay, total, count }) => {
          const isBeyond = isMaximum ? total > target : total >= target;
          const state = count && isBeyond ? (isMaximum ? "over" : "met") : undefined;
          return (
            <li key={firstDay} data-state={state}>
              <span className={styles.track} aria-hidden>
                <span className={styles.bar} style={{ height: percent(total) }} />
                <span className={styles.target} style={{ bottom: percent(target) }} />
              </span>
              <span>{period ? formatDay(firstDay, period) : text.since(formatDay(firstDay))}</span>
              <b>{count ? formatAmount(total, unit) : text.noAmounts}</b>
              {state && <span>{text.periodStates[state]}</span>}
            </li>
          );
        })}
      </ol>
      <figcaption>{text.target(formatAmount(target, unit), period, Boolean(isMaximum))}</figcaption>
    </figure>
  );
}
