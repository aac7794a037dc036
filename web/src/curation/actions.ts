import type { CuratedItemFragment } from "../api/operations";
import type { Caller } from "../api/session";

export type Action =
  | "correct"
  | "validity"
  | "link"
  | "replace"
  | "merge"
  | "split"
  | "forget"
  | "restore"
  | "undo"
  | "undoRun"
  | "erase";

/** Return whether a caller may pin or unpin an item for its owner. */
export function canPin(item: CuratedItemFragment, caller: Caller): boolean {
  const actsFor =
    caller.scopes.includes("ADMIN") || [caller.principal, ...caller.owners].includes(item.owner);
  return (
    actsFor &&
    ["Memory", "Fact", "Insight"].includes(item.kind) &&
    item.domain !== "ORGANIZATION" &&
    !item.owner.startsWith("memql:") &&
    !hasEnded(item) &&
    availableActions(item, caller).includes("correct")
  );
}

export function hasEnded({ validTo }: { validTo: string | null }): boolean {
  return validTo !== null && Date.parse(validTo) <= Date.now();
}

/** Return what a caller may do with an item, in the order of the menu. */
export function availableActions(item: CuratedItemFragment, caller: Caller): Action[] {
  if (!caller.scopes.includes("WRITE") || item.erased || item.sharedBy) return [];
  if (caller.role === "USER" && item.domain === "ORGANIZATION") return [];
  const isOwn = item.owner === caller.principal || caller.owners.includes(item.owner);
  const erase: Action[] = isOwn || caller.scopes.includes("ERASE") ? ["erase"] : [];
  if (item.retiredAt) return ["restore", ...erase];
  const undo: Action[] = item.version > 1 ? ["undo"] : [];
  switch (item.kind) {
    case "Event":
      return ["link", "forget", ...erase];
    case "Stream":
      return ["correct", "forget", ...undo, ...erase];
    case "Proposal":
    case "AgentAnswer":
    case "AgentCall":
    case "AccessGrant":
    case "GrantResponse":
    case "ModelClaim":
      return ["forget", ...undo, ...erase];
    case "ConsolidationRun":
      return ["undoRun", "forget", ...undo, ...erase];
    case "Entity":
      return ["correct", "merge", "split", "link", "forget", ...undo, ...erase];
    default:
      return ["correct", "validity", "replace", "link", "forget", ...undo, ...erase];
  }
}
