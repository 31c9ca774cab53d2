// Compiled kernels for tests and benchmarks. In production, src/node loads them. Test-only, because it reads files.
import { readFileSync } from 'node:fs';

type KernelName = 'wire' | 'head' | 'pages' | 'histograms' | 'text' | 'scrape';

const modules = new Map<string, WebAssembly.Module>();

/** The kernel `name`, compiled once per process. `npm test` builds the kernels first. */
export function loadTestModule(name: KernelName): WebAssembly.Module {
  let module = modules.get(name);
  if (!module) {
    module = new WebAssembly.Module(readFileSync(new URL(`../../build/kernels/${name}.wasm`, import.meta.url)));
    modules.set(name, module);
  }
  return module;
}

/** All kernels, in the form that a node gets. */
export function loadTestModules(): Record<KernelName, WebAssembly.Module> {
  return {
    wire: loadTestModule('wire'),
    head: loadTestModule('head'),
    pages: loadTestModule('pages'),
    histograms: loadTestModule('histograms'),
    text: loadTestModule('text'),
    scrape: loadTestModule('scrape'),
  };
}
