// The state files in the data directory itself (docs/formats/state.md), and what holds for each.

interface StateFileTerms {
  readonly name: string;
  /** False for what belongs to this one store, or comes back by itself. */
  readonly isInSnapshots: boolean;
  /** True if a start must change nothing when a later release has written it. The readers of the others report that, or do without. */
  readonly refusesNewer: boolean;
}

export const stateFiles = {
  retention: { name: 'retention', isInSnapshots: true, refusesNewer: true },
  horizons: { name: 'horizons', isInSnapshots: true, refusesNewer: true },
  bucket: { name: 'bucket', isInSnapshots: false, refusesNewer: true },
  metadata: { name: 'metadata', isInSnapshots: true, refusesNewer: false },
  documents: { name: 'documents', isInSnapshots: true, refusesNewer: false },
  access: { name: 'access', isInSnapshots: true, refusesNewer: false },
  backupMemory: { name: 'backup-memory', isInSnapshots: true, refusesNewer: false },
  backupId: { name: 'backup-id', isInSnapshots: false, refusesNewer: false },
  // All of backup-id is the id, so the rest has its own file.
  backupRuns: { name: 'backup-runs', isInSnapshots: false, refusesNewer: false },
  retentionSize: { name: 'retention-size', isInSnapshots: false, refusesNewer: false },
  retentionOption: { name: 'retention-option', isInSnapshots: false, refusesNewer: false },
  unreadable: { name: 'unreadable', isInSnapshots: false, refusesNewer: false },
  activeSeries: { name: 'active-series', isInSnapshots: false, refusesNewer: false },
  usage: { name: 'usage', isInSnapshots: false, refusesNewer: false },
  generatedConfig: { name: 'generated-config', isInSnapshots: false, refusesNewer: false },
} as const satisfies Record<string, StateFileTerms>;
