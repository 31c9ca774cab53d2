// The version of what members and commands say to a node (docs/formats/peer.md). A program works with its own release and the one before,
// so each release raises both numbers. `npm run check` then names the branches that the floor has passed (scripts/floor.mjs).

/** `floor` is the version of the release before. A member or a command below it is refused. */
export const protocol = { own: 27, floor: 26 } as const;

/** The first version that has each novelty. Code that depends on the version names one of these, and never a number. */
export const since = {
  /** The opening of a connection has the version. Before, it has a list of formats. */
  versionInOpening: 27,
  /** Commands send `protocolHeader`. */
  versionInCommands: 27,
  /** Members accept the tokens that are cluster documents. */
  storedTokens: 27,
  /** Defaults follow from the facts among the documents. Before, rules wait for pushes, and scraped series get external labels. */
  defaultsFromFacts: 27,
  /** The state of rules names a group by `rule_namespace` and `rule_group`. */
  ruleGroupLabels: 27,
  /** Members answer `compare-slices`. */
  repairBySlices: 27,
  /** Members answer `shortfalls`. */
  toldShortfalls: 27,
  /** Members can read `max_sample_age` in the limits. */
  sampleAge: 27,
  /** Members answer `activity`. */
  activity: 27,
} as const;

/** The header in which a command tells its version. */
export const protocolHeader = 'x-timbala-protocol';

/**
 * The formats that were negotiated one by one, before `since.versionInOpening`. Every member reads all of them. The status API lists them,
 * and so does an opening, because release 0.8.0 would take a node without them for a much older one.
 */
export const namedFormats: ReadonlyMap<string, number> = new Map(
  `samples record deletes report spans histograms metadata pieces census early documents horizons limits tenants scraping problems
  scraped generated changes agreement room gaps bitmaps compressed usage selectors vouchers news`
    .split(/\s+/)
    .map((name) => [name, 1]),
);
