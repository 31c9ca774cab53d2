// What this machine offers to an import that makes pieces: threads, and a temporary directory for each.
import { extname } from 'node:path';
import { errorText, reportIfBug } from '../base/index.ts';
import type { ImportMachine } from '../import/storing/index.ts';
import { loadKernels, memoryBytes, NodeDisk, processorsCount, scratchDirectory, ThreadWorkers } from '../node/index.ts';
import type { ImportThreadStart } from './import-worker.ts';

export async function openImportMachine(kernelDirectory: URL): Promise<ImportMachine> {
  const workers = new ThreadWorkers(new URL(`import-worker${extname(import.meta.url)}`, import.meta.url));
  const modules = await loadKernels(kernelDirectory, ['pages', 'wire']);
  let root = '';
  let obstacle: string | undefined;
  try {
    root = scratchDirectory();
  } catch (error) {
    reportIfBug(error);
    obstacle = errorText(error);
  }
  let threadsCount = 0;
  return {
    modules,
    obstacle,
    processorsCount: processorsCount(),
    memoryBytes: memoryBytes(),
    freeBytes: obstacle ? 0 : new NodeDisk(root).freeBytes(),
    spawn() {
      const name = String(++threadsCount);
      new NodeDisk(root).makeDirectory(name);
      const start: ImportThreadStart = { directory: `${root}/${name}`, modules };
      return { worker: workers.spawn('import', start), disk: new NodeDisk(start.directory) };
    },
  };
}
