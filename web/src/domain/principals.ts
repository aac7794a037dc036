const TEAM_PREFIX = "memql:team:";

export const isTeam = (owner: string) => owner.startsWith(TEAM_PREFIX);

/** Return what to call an owner or actor. The server gives an empty ID for an author whom the reader may not know. */
export function principalName(id: string): string {
  if (isTeam(id)) return `the team ${id.slice(TEAM_PREFIX.length)}`;
  return id || "somebody else";
}
