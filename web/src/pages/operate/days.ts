import { text } from "./text";

const MAX_DAYS = 36_500;

/** Return what is wrong with a number of days that may be left empty. */
export function findDaysProblem(value: string): string | undefined {
  const days = Number(value);
  const isValid = !value.trim() || (Number.isInteger(days) && days >= 1 && days <= MAX_DAYS);
  return isValid ? undefined : text.numberRange(1, MAX_DAYS, true);
}
