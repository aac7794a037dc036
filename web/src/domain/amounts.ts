/** The unit of money whose currency wasn't named. */
const UNKNOWN_CURRENCY = "MONEY";

/** Return an amount as the reader writes it: `£4.20`, `12.50` without a currency, or `8,579 steps`. */
export function formatAmount(value: number, unit: string | null, locale?: string): string {
  const digits = Number.isInteger(value) ? 0 : 2;
  if (unit === UNKNOWN_CURRENCY) return value.toLocaleString(locale, { minimumFractionDigits: digits });
  if (unit && /^[A-Z]{3}$/.test(unit))
    return value.toLocaleString(locale, { style: "currency", currency: unit, minimumFractionDigits: digits });
  return `${value.toLocaleString(locale)} ${unit ?? ""}`.trim();
}

/** Return a day such as `2026-06-03` as `3 Jun`, or the month or year that it begins. It is the same in all zones. */
export function formatDay(day: string, period: string | null = null, locale?: string): string {
  const parts: Intl.DateTimeFormatOptions =
    period === "year"
      ? { year: "numeric" }
      : period === "month"
        ? { month: "short" }
        : { day: "numeric", month: "short" };
  return new Date(day).toLocaleDateString(locale, { ...parts, timeZone: "UTC" });
}
