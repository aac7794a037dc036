import { createContext, use } from "react";
import { calendarDay, deadlineIn, exactTime, shortDeadline, shortTime } from "../domain/dates";

/** Within it, all times are shown as days with their year: those of `timeZone`, or else the reader's. */
export const DayStyle = createContext<{ timeZone?: string } | undefined>(undefined);

/** A time in the reader's zone; the exact one is shown when it is pointed at. */
export function Time({ value, isDeadline }: { value: string; isDeadline?: boolean }) {
  const days = use(DayStyle);
  return (
    <time dateTime={value} title={exactTime(value)}>
      {days
        ? (isDeadline ? deadlineIn : calendarDay)(value, days.timeZone)
        : (isDeadline ? shortDeadline : shortTime)(value, new Date())}
    </time>
  );
}
