import { StreamLanguage, type StringStream } from "@codemirror/language";
import { tags } from "@lezer/highlight";
import { KEYWORDS, NAME_LIKE, SCHEMA_KEYWORDS } from "./keywords";

interface State {
  /** What ends the comment, string or quoted name that continues on the next line. */
  end: string | null;
  /** The open brackets. */
  brackets: string;
  /** The last token that is no comment. */
  previous: string;
  /** Style of names after a colon, and after `|`, `&` or `!` behind it. */
  names: "label" | "relation" | null;
  /** Whether the statement is about constraints or indexes. */
  isSchema: boolean;
}

const WORD = /^[\p{L}_][\p{L}\p{N}_]*/u;
const TIME = /^(?:(?:local)?(?:datetime|time)|date|duration)'[^'\n]*'/i;
const PARAMETER = /^\$(?:[\p{L}_][\p{L}\p{N}_]*|\d+|`[^`]+`)(?:\s*::\s*\w+(?:\s*\[\s*\])?\s*\??)?/u;
const NUMBER = /^(?:0x[\da-f]+|0o[0-7]+|(?:\d+(?:\.\d+)?|\.\d+)(?:e[+-]?\d+)?)/i;
const OPERATOR = /^(?:\.\.|<>|<=|>=|=~|\+=|\|\||->|<-|[-+*/%^=<>!&|:;,.])/;
const BEFORE_SCHEMA_KEYWORD = /^(?:CREATE|EXPLAIN|PROFILE)?$/i;
const CONSTANTS = new Set(["TRUE", "FALSE", "NULL"]);

/** The highlighting of MemQL. It knows only the text before a word; what names mean is known to the server. */
export const memqlLanguage = StreamLanguage.define<State>({
  name: "memql",
  startState: () => ({ end: null, brackets: "", previous: "", names: null, isSchema: false }),
  token(stream, state) {
    if (state.end) return readUntil(stream, state, state.end);
    if (stream.eatSpace()) return null;
    if (stream.match("//")) {
      stream.skipToEnd();
      return "comment";
    }
    if (stream.match("/*")) return readUntil(stream, state, "*/");
    const start = stream.pos;
    const style = readToken(stream, state);
    state.previous = stream.string.slice(start, stream.pos);
    return style;
  },
  languageData: {
    commentTokens: { line: "//", block: { open: "/*", close: "*/" } },
    closeBrackets: { brackets: ["(", "[", "{", "'", '"', "`"] },
  },
  tokenTable: {
    constant: tags.atom,
    function: tags.function(tags.variableName),
    label: tags.typeName,
    relation: tags.labelName,
    property: tags.propertyName,
    variable: tags.variableName,
    parameter: tags.special(tags.variableName),
  },
});

/** Read a comment, string or quoted name to its end or to that of the line. */
function readUntil(stream: StringStream, state: State, end: string): string {
  state.end = end;
  while (!stream.eol()) {
    if (end !== "*/" && end !== "`" && stream.match(/^\\./)) continue;
    if (stream.match(end)) {
      state.end = null;
      break;
    }
    stream.next();
  }
  return end === "*/" ? "comment" : end === "`" ? "variable" : "string";
}

function readToken(stream: StringStream, state: State): string | null {
  if (stream.match(TIME)) return "string";
  if (stream.match(WORD)) return wordStyle(stream, state);
  if (stream.match(PARAMETER)) return "parameter";
  if (stream.match(NUMBER)) return "number";
  if (stream.match(OPERATOR)) {
    const operator = stream.current();
    if (operator === ":" && !state.brackets.endsWith("{"))
      state.names = state.brackets.endsWith("[") ? "relation" : "label";
    else if (!"|&!".includes(operator)) state.names = null;
    return "operator";
  }
  const character = stream.next() ?? "";
  if ("'\"`".includes(character)) return readUntil(stream, state, character);
  state.names = null;
  if ("([{".includes(character)) state.brackets += character;
  else if (")]}".includes(character)) state.brackets = state.brackets.slice(0, -1);
  else return null;
  return "bracket";
}

function wordStyle(stream: StringStream, state: State): string {
  const isCall = stream.match("(", false) !== null;
  if (state.previous === ".") return isCall ? "function" : "property";
  if (state.names && ":|&!".includes(state.previous)) return state.names;
  state.names = null;
  if (state.brackets.endsWith("{") && stream.match(/^\s*:(?!:)/, false)) return "property";
  const word = stream.current().toUpperCase();
  if (state.previous.toUpperCase() === "AS" && word !== "OF") return "variable";
  if (CONSTANTS.has(word)) return "constant";
  if (SCHEMA_KEYWORDS.has(word) && !stream.match(/^\s*[.=:]/, false)) {
    state.isSchema ||= BEFORE_SCHEMA_KEYWORD.test(state.previous);
    if (state.isSchema) return "keyword";
  }
  const isName = NAME_LIKE.has(word) && (isCall || stream.match(/^\s*[.),=:]/, false) !== null);
  if (KEYWORDS.has(word) && !isName) return "keyword";
  return isCall ? "function" : "variable";
}
