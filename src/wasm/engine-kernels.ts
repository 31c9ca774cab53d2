// The kernels of the PromQL engine, for one thread.
import { HistogramsKernel } from './histograms.ts';
import { RowsKernel } from './rows.ts';

/** `sumsBytesMax`: as of RowsKernel. */
export function engineKernels(
  modules: Readonly<Record<'histograms' | 'rows', WebAssembly.Module>>,
  sumsBytesMax?: number,
): { readonly growth: HistogramsKernel; readonly rows: RowsKernel } {
  return { growth: new HistogramsKernel(modules.histograms), rows: new RowsKernel(modules.rows, sumsBytesMax) };
}
