import type { ReactNode } from "react";
import { Time } from "./Time";

const TIME = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;

/** Return the value of a property as it is shown; null if there is none. Integers may be years or keys, so their digits
 * aren't grouped. */
export function propertyValue(value: unknown): ReactNode {
  if (value === null || value === undefined || value === "") return null;
  if (typeof value === "string") return TIME.test(value) ? <Time value={value} /> : value;
  if (Array.isArray(value) && value.every((each) => typeof each !== "object")) return value.join(", ");
  if (typeof value === "number" && !Number.isInteger(value))
    return value.toLocaleString(undefined, { maximumSignificantDigits: 12 });
  return typeof value === "object" ? <code>{JSON.stringify(value)}</code> : String(value);
}
