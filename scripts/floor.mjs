// Keeps code for old programs from piling up. Each release raises the floor of the protocol (src/model/protocol.ts), and this check then
// names every branch that the floor has passed. A release below the floor may be named only by code that reads what it has stored.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './runtime.mjs';

const protocolFile = 'src/model/protocol.ts';

/** The files that read data of a release below the floor, or must know how it was written. Such data opens for ever. */
const readersOfStoredData = [
  /^src\/backup\/(?:contracts|held-backups|history|list|ownership)\.ts$/,
  /^src\/cluster\/cluster-state\/entry-fields\.ts$/,
  /^src\/documents\/facts\.ts$/,
  /^src\/model\/stand-ins\.ts$/,
  /^src\/server\/backups\/single-identity\.ts$/,
  /^src\/server\/rules\/(?:former-labels|usual-offset)\.ts$/,
  /^src\/storage\/part\/(?:borrowed-columns|part-check|types)\.ts$/,
  /^src\/usage\/(?:plain-record|record-file|tenant-reads)\.ts$/,
  /^src\/server\/usage\/record-file\.ts$/,
];

const comparedWithNumber =
  /(?:[pP]rotocolVersion|\.format|protocol\.(?:own|floor)|\.version(?:Min|Max)) *(?:[<>]=?|[=!]==) *\d/;

/**
 * `sources` has the text of each file of the product by its path. `lastMinor` is the middle number of the release that the floor stands
 * for.
 */
export function* problemsOfFloor(sources, lastMinor) {
  const declared = sources.get(protocolFile);
  const floor = Number(/floor: (\d+)/.exec(declared)[1]);
  const constants = /export const since = \{(.*?)\} as const/s.exec(declared)[1].matchAll(/^ *(\w+): (\d+)/gm);
  const passed = new Map([...constants].flatMap(([, name, version]) => (version <= floor ? [[name, version]] : [])));
  for (const [name, version] of passed)
    yield `TIDY_FLOOR: ${protocolFile}: since.${name} is ${version}, which every member has; delete it`;
  for (const [file, text] of sources) {
    const isReader = readersOfStoredData.some((pattern) => pattern.test(file));
    for (const [index, line] of text.split('\n').entries()) {
      const at = `TIDY_FLOOR: ${file}:${index + 1}`;
      for (const [, name] of line.matchAll(/\bsince\.(\w+)/g))
        if (passed.has(name)) yield `${at}: the floor has passed since.${name}; delete this branch`;
      if (comparedWithNumber.test(line))
        yield `${at}: compares a version with a number; name it in \`since\` of ${protocolFile}`;
      // A number in quotes, or after "version", belongs to something else.
      const [release, minor] = /(?<![\w.'`]|version )0\.([1-9]\d*)\.\d+(?!\.\d)/.exec(line) ?? [];
      if (minor < lastMinor && !isReader)
        yield `${at}: names release ${release}, which is below the floor; delete that code, or list a reader in scripts/floor.mjs`;
    }
  }
}

export function floorProblems(files) {
  const read = (file) => readFileSync(join(root, file), 'utf8');
  const product = files.filter((file) => /^(?:src|ui|kernels)\//.test(file) && !file.endsWith('.test.ts'));
  const ownMinor = JSON.parse(read('package.json')).version.split('.')[1];
  return problemsOfFloor(new Map(product.map((file) => [file, read(file)])), ownMinor - 1);
}
