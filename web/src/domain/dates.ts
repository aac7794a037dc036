const DAY = 24 * 60 * 60 * 1000;

const TIME = new Intl.DateTimeFormat(undefined, { hour: "numeric", minute: "2-digit" });
const DAY_AND_TIME = new Intl.DateTimeFormat(undefined, {
  day: "numeric",
  month: "short",
  hour: "numeric",
  minute: "2-digit",
});
const DAY_PARTS = { day: "numeric", month: "short", year: "numeric" } as const;
const DATE = new Intl.DateTimeFormat(undefined, DAY_PARTS);
const EXACT = new Intl.DateTimeFormat(undefined, { dateStyle: "full", timeStyle: "long" });

/** Return a time in the reader's zone, as short as it can be understood now: `14:05`, `3 Dec, 14:05` or `3 Dec 2025`. */
export function shortTime(time: string, now: Date): string {
  const date = new Date(time);
  if (date.toDateString() === now.toDateString()) return TIME.format(date);
  const isRecent = Math.abs(now.getTime() - date.getTime()) < 180 * DAY;
  return (isRecent ? DAY_AND_TIME : DATE).format(date);
}

/** Return when something is due: only the day, if that is its last minute in the reader's zone. */
export function shortDeadline(time: string, now: Date): string {
  const date = new Date(time);
  return date.getHours() === 23 && date.getMinutes() === 59 ? DATE.format(date) : shortTime(time, now);
}

/** Return whether the browser has the rules of a zone. Those of the server may be newer. */
export function isKnownZone(timeZone: string): boolean {
  try {
    return Boolean(new Intl.DateTimeFormat(undefined, { timeZone }));
  } catch {
    return false;
  }
}

/** Return the day of a time in a zone, by default the reader's: `3 Dec 2025`. */
export function calendarDay(time: string, timeZone?: string): string {
  return new Date(time).toLocaleDateString(undefined, { ...DAY_PARTS, timeZone });
}

/** Return when something is due: only the day, if that is its last minute. A zone that is given is named. */
export function deadlineIn(time: string, timeZone?: string): string {
  const date = new Date(time);
  const day = { ...DAY_PARTS, timeZone };
  const isWholeDay = date.toLocaleTimeString("en-GB", { timeZone }).startsWith("23:59");
  const clock = { hour: "numeric", minute: "2-digit", timeZoneName: timeZone ? "short" : undefined } as const;
  return new Intl.DateTimeFormat(undefined, isWholeDay ? day : { ...day, ...clock }).format(date);
}

/** Return a time in the reader's zone, to the second and with the zone. */
export function exactTime(time: string): string {
  return EXACT.format(new Date(time));
}

/** Return a time as the value of an input of type `datetime-local`. */
export function toLocalInput(time: string): string {
  const date = new Date(time);
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

/** Return when a day such as `2026-03-14` starts in the reader's zone, or the day that is `daysLater`; undefined if it
 * is no day. */
export function startOfDay(day: string | undefined, daysLater = 0): string | undefined {
  const [year, month, date] = (/^\d{4}-\d\d-\d\d$/.exec(day ?? "")?.[0] ?? "").split("-").map(Number);
  if (!year || !month || !date) return undefined;
  return new Date(year, month - 1, date + daysLater).toISOString();
}
