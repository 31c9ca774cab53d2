// The parts of MANIFEST that the store knows it cannot read, and why.
//
// They are kept in a state file (docs/formats/state.md), so that a restore after a restart does not count on them. The checks confirm or
// clear each entry after a start. So the loss of the file costs only the time until a query or a check finds the part again.
import { errorMessage, reportIfBug, utf8Text } from '../../base/index.ts';
import type { Disk, Log } from '../../ports/index.ts';
import type { DamagedPart } from '../contracts.ts';
import type { PartEntry } from '../manifest/manifest-edit.ts';
import { StateFiles } from '../state/state-files.ts';
import { stateFiles } from '../state/state-names.ts';

export interface PartFinding extends Pick<DamagedPart, 'cause' | 'reason'> {
  /** Set if the blocks are whole: those whose samples are not the ones of their digests. */
  readonly partitions?: readonly number[];
}

export interface UnreadablePartsOptions {
  readonly disk: Disk;
  readonly log: Log;
  /** The present parts. */
  readonly parts: () => ReadonlyMap<number, PartEntry>;
}

export class UnreadableParts {
  /** Parts that were found damaged since the start. */
  readonly everDamaged = new Set<number>();
  readonly #options: UnreadablePartsOptions;
  readonly #files: StateFiles;
  readonly #findings: Map<number, PartFinding>;
  #savedText: string;

  constructor(options: UnreadablePartsOptions) {
    this.#options = options;
    this.#files = new StateFiles(options.disk, () => undefined, '.');
    this.#findings = this.#load();
    this.#savedText = JSON.stringify([...this.#findings]);
  }

  #load(): Map<number, PartFinding> {
    try {
      const bytes = this.#files.load(stateFiles.unreadable.name);
      return new Map(bytes ? (JSON.parse(utf8Text(bytes)) as [number, PartFinding][]) : []);
    } catch (error) {
      reportIfBug(error);
      this.#options.log.warn('unreadable-state-lost', { reason: errorMessage(error) });
      return new Map();
    }
  }

  causeOf(id: number): PartFinding['cause'] | undefined {
    return this.#findings.get(id)?.cause;
  }

  wrongPartitionsOf(id: number): PartFinding['partitions'] {
    return this.#findings.get(id)?.partitions;
  }

  /** The oldest first. */
  list(): DamagedPart[] {
    const found = [...this.#findings].flatMap(([id, { cause, reason }]) => {
      const part = this.#options.parts().get(id);
      if (!part) return [];
      const { startMs, endMs, minTimeMs, maxTimeMs, samplesCount } = part;
      return { id, startMs, endMs, minTimeMs, maxTimeMs, samplesCount, cause, reason };
    });
    return found.sort((a, b) => a.minTimeMs - b.minTimeMs || a.id - b.id);
  }

  /** Undefined: the part can be read. Returns whether that is new. */
  note({ id, minTimeMs: fromMs, maxTimeMs: toMs }: PartEntry, finding: PartFinding | undefined): boolean {
    const { log } = this.#options;
    const before = this.causeOf(id);
    if (finding) this.#findings.set(id, finding);
    else this.#findings.delete(id);
    const fields = { part: id, fromMs, toMs, reason: finding?.reason };
    if (finding?.cause === 'damaged' && !this.everDamaged.has(id)) {
      this.everDamaged.add(id);
      log.error('part-damaged', fields);
    }
    if (finding?.cause === before) return false;
    // A bucket that is away is reported once, and not for each of its parts.
    if (finding?.cause === 'missing' || finding?.cause === 'wrong') log.error('part-unavailable', fields);
    if (!finding && before !== 'away') log.info('part-readable', { part: id });
    return true;
  }

  /** Forgets the parts that are gone, and saves the rest. Never throws. */
  save(): void {
    const { disk, log, parts } = this.#options;
    for (const id of this.#findings.keys()) if (!parts().has(id)) this.#findings.delete(id);
    const lasting = [...this.#findings].filter(([, { cause }]) => cause !== 'away');
    const text = JSON.stringify(lasting);
    if (text === this.#savedText) return;
    try {
      if (lasting.length > 0) this.#files.save(stateFiles.unreadable.name, new TextEncoder().encode(text));
      else if (disk.exists(stateFiles.unreadable.name)) disk.removeFile(stateFiles.unreadable.name);
      this.#savedText = text;
    } catch (error) {
      reportIfBug(error);
      log.warn('unreadable-state-lost', { reason: errorMessage(error) });
    }
  }
}
