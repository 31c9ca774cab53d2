// Opens the ObjectStore that an operator has named.
import { TimbalaError } from '../base/index.ts';
import type { OpenObjectStore } from '../ports/index.ts';
import { DirectoryObjects } from './directory-objects.ts';

export const openObjectStore: OpenObjectStore = async ({ url }) => {
  if (url.includes('://')) throw new TimbalaError('OBJECTS_INVALID', 'only a directory can hold objects');
  return new DirectoryObjects(url);
};
