// Prints a line for each export, base class, member and option of the package lockd.
// It runs in the folder of the built package.
import { fileURLToPath } from "node:url";
import * as lockd from "lockd";
import ts from "typescript6";

const options = { module: ts.ModuleKind.NodeNext, strict: true, lib: ["lib.esnext.d.ts"] };
const importer = fileURLToPath(import.meta.url);
const entry = ts.resolveModuleName("lockd", importer, options, ts.sys).resolvedModule.resolvedFileName;
const program = ts.createProgram([entry], options);
const checker = program.getTypeChecker();

const print = (line) => console.log("typescript", line);
const isOurs = (symbol) => symbol.declarations?.some((d) => !d.getSourceFile().fileName.includes("/node_modules/"));
const isPublic = (symbol) =>
  !symbol.name.startsWith("#") &&
  !(ts.getCombinedModifierFlags(symbol.declarations[0]) & ts.ModifierFlags.NonPublicAccessibilityModifier);
const membersOf = (type) =>
  checker.getPropertiesOfType(checker.getNonNullableType(type)).filter(isOurs).filter(isPublic);
const isRequired = (symbol) => !(symbol.flags & ts.SymbolFlags.Optional);

function describeCalls(name, signatures) {
  for (const { parameters } of signatures) {
    const required = parameters.filter((p) => !checker.isOptionalParameter(p.valueDeclaration));
    print(`${name} requires ${required.length} arguments`);
    parameters.forEach((parameter, position) => {
      print(`${name}(${position})`);
      const members = membersOf(checker.getTypeOfSymbol(parameter));
      members.forEach((option) => print(`${name}(${position}).${option.name}`));
      if (members.length > 0) {
        print(`${name}(${position}) requires {${members.filter(isRequired).map((option) => option.name)}}`);
      }
    });
  }
}

function describeMembers(name, type) {
  for (const member of membersOf(type)) {
    const path = `${name}.${checker.symbolToString(member)}`;
    print(path);
    describeCalls(path, checker.getTypeOfSymbol(member).getCallSignatures());
  }
}

for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(entry)))) {
  const { name } = exported;
  const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  print(name);
  if (symbol.flags & ts.SymbolFlags.Type) describeMembers(name, checker.getDeclaredTypeOfSymbol(symbol));
  if (!(name in lockd)) continue;

  print(`${name} exists at run time`);
  const value = checker.getTypeOfSymbol(symbol);
  describeMembers(`${name} static`, value);
  describeCalls(name, [...value.getCallSignatures(), ...value.getConstructSignatures()]);
  for (let base = Object.getPrototypeOf(lockd[name]); base?.name; base = Object.getPrototypeOf(base)) {
    print(`${name} extends ${base.name}`);
  }
}
