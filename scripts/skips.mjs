// What a run of tests has left unproved. If TIMBALA_TEST_EXPECTED_SKIPS is set, a skip fails unless that regular expression matches its
// whole reason. Otherwise a machine that has lost a program would pass the gate with fewer tests.
const expected = process.env.TIMBALA_TEST_EXPECTED_SKIPS;

const withoutPrefix = (text) => text.replace(/^SKIPPED(?:, NOT PROVED)?: /, '');

/** Undefined unless the event of node:test is a skip. A test that leaves out only one of its steps says so in a diagnostic. */
export function skipReasonOf({ type, data }) {
  if (type === 'test:pass' && data.skip) return data.skip === true ? 'not on this system' : withoutPrefix(data.skip);
  if (type === 'test:diagnostic' && data.message.includes('NOT PROVED')) return withoutPrefix(data.message);
  return undefined;
}

/** Returns a failure in place of an unexpected skip, and any other event as it is. */
export function failUnexpectedSkip(event) {
  const reason = skipReasonOf(event);
  if (reason === undefined || expected === undefined || new RegExp(`^(?:${expected})$`).test(reason)) return event;
  const error = `UNEXPECTED_SKIP: ${reason}. Provide what the test needs, or add this reason to the expected skips in .ci/run`;
  return { type: 'test:fail', data: { name: 'a step of a test', ...event.data, details: { error } } };
}
