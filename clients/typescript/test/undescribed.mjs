/**
 * Prints the parameters of public calls that have no description. The comment of a call must name each in backticks.
 * A member of an object of options can have its own comment instead.
 */

import ts from "typescript";

const entries = ["src/node.ts", "src/vercel.ts"];
const program = ts.createProgram(entries, { module: ts.ModuleKind.NodeNext, strict: true });
const checker = program.getTypeChecker();
const readComment = (symbol) => ts.displayPartsToString(symbol.getDocumentationComment(checker));

function isPublicCall({ flags, valueDeclaration }) {
  return (
    flags & (ts.SymbolFlags.Function | ts.SymbolFlags.Method) &&
    !(ts.getCombinedModifierFlags(valueDeclaration) & ts.ModifierFlags.NonPublicAccessibilityModifier) &&
    !/node_modules|src\/core\//.test(valueDeclaration.getSourceFile().fileName)
  );
}

/** Returns the names that the comment of the call must have for this parameter. */
function listNames(parameter) {
  if (ts.isIdentifier(parameter.name) && parameter.name.text !== "options") return [parameter.name.text];
  const options = checker.getTypeAtLocation(parameter).getNonNullableType().getProperties();
  return options.filter((option) => !readComment(option)).map(({ name }) => name);
}

const calls = entries
  .flatMap((entry) => checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(entry))))
  .map((symbol) => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol))
  .flatMap((symbol) => [symbol, ...checker.getDeclaredTypeOfSymbol(symbol).getProperties()])
  .filter(isPublicCall);

if (calls.length === 0) throw new Error("no public call was found");
for (const call of calls) {
  for (const name of call.valueDeclaration.parameters.flatMap(listNames)) {
    if (!readComment(call).includes(`\`${name}\``)) console.log(`${call.name}: ${name}`);
  }
}
