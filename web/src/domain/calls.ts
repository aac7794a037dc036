/** The arguments and results of tools as people read them. JSON is laid out as text: parsing would round long IDs. */

export const CALL_KIND = "AgentCall";

const TOKEN = /"(?:[^"\\]|\\.)*"|\{\}|\[\]|[{}[\],:]|[^"{}[\],:\s]+/g;
const MAX_LINE_CHARACTERS = 200;

/** Return the tokens of a JSON object or list; null for any other text. */
function splitJson(text: string): string[] | null {
  if (!/^[[{]/.test(text)) return null;
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  return text.match(TOKEN);
}

/** Return a value in one line, such as `status: "paid", cents: 1900`. */
export function toLine(text: string): string {
  const tokens = splitJson(text);
  if (!tokens) return text.replace(/\s+/g, " ").trim();

  const inner = tokens[0] === "{" ? tokens.slice(1, -1) : tokens;
  return inner
    .map((token, index) => {
      if (token === ":" || token === ",") return `${token} `;
      return inner[index + 1] === ":" && /^"\w+"$/.test(token) ? token.slice(1, -1) : token;
    })
    .join("");
}

/** Return JSON with a line for each member, and any other text as it is. */
export function toBlock(text: string): string {
  let depth = 0;
  const newLine = (change: number) => {
    depth += change;
    return `\n${"  ".repeat(depth)}`;
  };
  const parts = splitJson(text)?.map((token) => {
    if (token === "{" || token === "[") return token + newLine(1);
    if (token === "}" || token === "]") return newLine(-1) + token;
    if (token === ",") return token + newLine(0);
    return token === ":" ? ": " : token;
  });
  return parts?.join("") ?? text;
}

/** Return whether a value is too long for a line, or has lines of its own. */
export function isLong(text: string): boolean {
  return text.length > MAX_LINE_CHARACTERS || text.trim().includes("\n");
}

/** Return `refund(order: 7)`. */
export function formatCall(call: { tool: string | null; arguments: string | null }): string {
  const line = call.arguments === "{}" ? "" : toLine(call.arguments ?? "");
  const characters = [...line];
  const isCut = characters.length > MAX_LINE_CHARACTERS;
  return `${call.tool ?? ""}(${isCut ? `${characters.slice(0, MAX_LINE_CHARACTERS).join("")}…` : line})`;
}
