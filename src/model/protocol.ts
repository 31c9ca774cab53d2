// The version of what members and commands say to a node (docs/formats/peer.md). A program works with its own release and the one before,
// so each release raises both numbers. `npm run check` then names the branches that the floor has passed (scripts/floor.mjs).

/** `floor` is the version of the release before. A member or a command below it is refused. */
export const protocol = { own: 29, floor: 28 } as const;

/** The first version that has each novelty. Code that depends on the version names one of these, and never a number. */
export const since = {
  /** Members derive the `instance` of an OTLP resource that has no id. */
  derivedInstances: 29,
  /** Members tell each other what they have not forwarded yet. */
  forwardDebts: 29,
  /** Members answer `backup-run`. */
  backupRuns: 29,
} as const;

/** The header in which a command tells its version. */
export const protocolHeader = 'x-timbala-protocol';
