const DAY_MS = 86_400_000;

const FORMATS = {
  MINUTE: { hour: "numeric", minute: "2-digit" },
  HOUR: { day: "numeric", month: "short", hour: "numeric", minute: "2-digit" },
  DAY: { day: "numeric", month: "short", year: "numeric" },
  WEEK: { day: "numeric", month: "short", year: "numeric" },
  MONTH: { month: "short", year: "numeric" },
} satisfies Record<string, Intl.DateTimeFormatOptions>;

/** Return the seconds by which the reader's days are ahead of UTC at this time. */
export function utcOffsetAt(now: Date): number {
  return 0 - now.getTimezoneOffset() * 60;
}

/** Return when the last `days` days begin, of which today is one. */
export function startOfLastDays(days: number, now: Date, utcOffset: number): string {
  const today = Math.floor((now.getTime() + utcOffset * 1000) / DAY_MS);
  return new Date((today - days + 1) * DAY_MS - utcOffset * 1000).toISOString();
}

/** Return a function that names an interval by its start. The server divides a period at one offset, so the reader's
 * zone would name the day before wherever summer time makes a difference. */
export function intervalNamer(
  interval: keyof typeof FORMATS,
  utcOffset: number,
  locale?: string,
): (start: string) => string {
  const format = new Intl.DateTimeFormat(locale, { ...FORMATS[interval], timeZone: "UTC" });
  return (start) => format.format(Date.parse(start) + utcOffset * 1000);
}
