/**
 * Prints the parameters of public calls that have no description. The comment of a call must name each in backticks.
 * A member of an object of options can have its own comment instead.
 */

import { isIdentifier } from "typescript/ast";
import { API, ModifierFlags, ModuleKind, SymbolFlags } from "typescript/sync";

const entries = ["src/node.ts", "src/vercel.ts"];
using api = new API();
const program = api.createProgram(entries, { module: ModuleKind.NodeNext, strict: true });
const { checker } = program.getProject();
const readComment = (symbol) => symbol.getDocumentationComment(checker);

function isPublicCall({ flags, valueDeclaration }) {
  return (
    flags & (SymbolFlags.Function | SymbolFlags.Method) &&
    !(valueDeclaration.resolve().modifierFlags & ModifierFlags.NonPublicAccessibilityModifier) &&
    !/node_modules|src\/core\//.test(valueDeclaration.path)
  );
}

/** Returns the names that the comment of the call must have for this parameter. */
function listNames(parameter) {
  if (isIdentifier(parameter.name) && parameter.name.text !== "options") return [parameter.name.text];
  const options = checker.getTypeAtLocation(parameter).getNonNullableType().getProperties();
  return options.filter((option) => !readComment(option)).map(({ name }) => name);
}

const calls = entries
  .flatMap((entry) => checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(entry))))
  .map((symbol) => (symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol))
  .flatMap((symbol) => [symbol, ...checker.getDeclaredTypeOfSymbol(symbol).getProperties()])
  .filter(isPublicCall);

if (calls.length === 0) throw new Error("no public call was found");
for (const call of calls) {
  for (const name of call.valueDeclaration.resolve().parameters.flatMap(listNames)) {
    if (!readComment(call).includes(`\`${name}\``)) console.log(`${call.name}: ${name}`);
  }
}
