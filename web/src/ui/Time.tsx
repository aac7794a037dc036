import { exactTime, shortDeadline, shortTime } from "../domain/dates";

/** A time in the reader's zone; the exact one is shown when it is pointed at. */
export function Time({ value, isDeadline }: { value: string; isDeadline?: boolean }) {
  return (
    <time dateTime={value} title={exactTime(value)}>
      {(isDeadline ? shortDeadline : shortTime)(value, new Date())}
    </time>
  );
}
