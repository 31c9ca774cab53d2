// The files and the environment of this machine.
import type { OperatorFiles } from '../ports/index.ts';
import { findFiles } from './folder.ts';
import { readText } from './secrets.ts';

export const operatorFiles: OperatorFiles = {
  readText: (path) => readText(path, 'CONFIG_FILE'),
  findFiles,
  variable: (name) => process.env[name],
};
