// The answer of /api/v1/status/problems (docs/status-api.md). The web interface imports this file.
import type { Problem } from './status-pages.ts';

export interface ListedProblem extends Problem {
  /** The members that have it. Empty on a single node, for a problem of the whole cluster, and for users of a tenant. */
  readonly nodes: readonly string[];
}

export interface ProblemsPage {
  /** The most severe first. */
  readonly problems: readonly ListedProblem[];
  /** Members of an earlier release, which can't tell their problems. */
  readonly earlierNodes: readonly string[];
}
