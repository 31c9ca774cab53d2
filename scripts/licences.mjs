// The licences of the packages whose code is in a bundle: they ask to go along with it.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './runtime.mjs';

export const licenceSeparator = `\n${'-'.repeat(80)}\n\n`;

/** One text, from esbuild's metafile. */
export function licences({ inputs }) {
  const packages = new Set(
    Object.keys(inputs).flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? []),
  );
  const texts = [...packages].sort().map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'));
    const files = readdirSync(join(root, folder)).filter((each) => /^(?:licen[cs]e|notice)/i.test(each));
    const text = files.map((file) => readFileSync(join(root, folder, file), 'utf8')).join('\n');
    return `${name} ${version} (${license})\n\n${text || 'The package names this licence, and has no text of it.\n'}`;
  });
  return texts.join(licenceSeparator);
}
