/** The members of a team, and the names by which the server knows users and teams. */

import type { Connection } from "./connection.js";
import { operations } from "./operations.js";

export type UserId = string | number | bigint;

export function toUserId(id: UserId): string {
  // A larger number may have been rounded to the ID of somebody else.
  if (typeof id === "bigint" || Number.isSafeInteger(id)) id = String(id);
  if (typeof id !== "string" || !id || /[\p{Cc}\p{Cs}]/u.test(id)) {
    const hint = "use a string of printable characters, or a safe integer";
    throw new TypeError(`${JSON.stringify(id)} can't be the ID of a user: ${hint}`);
  }
  return id;
}

function toTeamOwner(team: string): string {
  if (typeof team !== "string" || !team) {
    throw new TypeError(`${JSON.stringify(team)} can't be the name of a team`);
  }
  return `memql:team:${team}`;
}

/** Returns the options of a write with the owner of their `team` in its place. */
export function withOwner({ team, ...options }: { readonly team?: string }): object {
  return team === undefined ? options : { ...options, owner: toTeamOwner(team) };
}

/**
 * A team, whose members read its documents, memories and nodes. Its calls need the key of a service or of an
 * administrator.
 */
export class Team {
  /** What stands for the team in queries and filters. */
  readonly owner: string;

  constructor(
    private readonly connection: Connection,
    readonly name: string,
  ) {
    this.owner = toTeamOwner(name);
  }

  /** Makes these `users` members, and returns those who were none before. */
  async add(...users: UserId[]): Promise<string[]> {
    const input = { team: this.name, add: users.map(toUserId) };
    return (await this.connection.execute<{ added: string[] }>(operations.changeTeam, { input })).added;
  }

  /** Removes these `users` at once, also for reads of the past, and returns those who were members. */
  async remove(...users: UserId[]): Promise<string[]> {
    const input = { team: this.name, remove: users.map(toUserId) };
    return (await this.connection.execute<{ removed: string[] }>(operations.changeTeam, { input })).removed;
  }

  /** Returns the IDs of the users who were added, in order. Members by a claim of their tokens aren't known. */
  async members(): Promise<string[]> {
    const variables = { name: this.name };
    const teams = await this.connection.execute<{ members: string[] }[]>(operations.teamMembers, variables);
    return teams.flatMap(({ members }) => members);
  }
}
