// The lanes with which tests start storage and nodes. TIMBALA_TEST_LANES is a number, or `changing` for another number at every start.
// `npm run test:lanes` sets it.
const given = process.env['TIMBALA_TEST_LANES'];
const changing = [4, 1, 2];
let startsCount = 0;

/** Undefined: as the product decides. */
function nextLanesCount(): number | undefined {
  if (given === 'changing') return changing[startsCount++ % changing.length];
  return given ? Number(given) : undefined;
}

/** The same, as limits of an ingester. */
export function nextLaneLimits(): { lanesCount?: number; seriesForLanes?: number } {
  const lanesCount = nextLanesCount();
  return lanesCount === undefined ? {} : { lanesCount, seriesForLanes: 0 };
}

/** The same, as an option of a node. */
export function nextLanesOption(): { lanes?: string } {
  const lanesCount = nextLanesCount();
  return lanesCount === undefined ? {} : { lanes: String(lanesCount) };
}

/** For a test that counts parts, or bytes of a head that is too small for lanes. */
export const oneLane = { lanesCount: 1 };
