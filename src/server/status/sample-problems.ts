// The problems of the status page that are about stored samples: those that can't be read, and those that the size is about to delete.
import type { Problem, ShownUnreadable, StorageStatusPage } from '../../api/index.ts';
import { minuteText } from '../../base/index.ts';

const wayOut = 'Otherwise run timbala restore. If no backup has the samples, run timbala lost give-up.';

function timesText(parts: readonly ShownUnreadable[]): string {
  const from = minuteText(Math.min(...parts.map(({ minTimeMs }) => minTimeMs)));
  return `from ${from} to ${minuteText(Math.max(...parts.map(({ maxTimeMs }) => maxTimeMs)))}`;
}

const partsText = (parts: readonly ShownUnreadable[]): string =>
  `${parts.length} ${parts.length === 1 ? 'data file' : 'data files'} with samples ${timesText(parts)}`;

/** `place`: the file and the line of the section `timbala.bucket`. */
export function unreadableProblems({ parts: { unreadable }, bucket }: StorageStatusPage, place: string): Problem[] {
  const { damaged, missing = [], wrong = [], away, unflushed } = Object.groupBy(unreadable, ({ cause }) => cause);
  const lost = [...missing, ...wrong];
  const problems: Problem[] = [];
  if (damaged) {
    problems.push({
      level: 'error',
      what: `The disk has damaged ${partsText(damaged)}.`,
      remedy: `Look for part-damaged in the log, and check the disk. A member gets the samples from its peers. ${wayOut}`,
    });
  }
  if (unflushed) {
    problems.push({
      level: 'error',
      what: `The node keeps samples ${timesText(unflushed)} aside, and queries lack them: ${unflushed[0]?.reason}.`,
      remedy:
        'Please report this bug. The node tries again at each start. Do not downgrade, because an earlier release ' +
        'would not apply deletes to these samples. To discard them, run timbala lost give-up.',
    });
  }
  if (lost.length > 0) {
    problems.push({
      level: 'error',
      what: `The bucket has lost or changed the values of ${partsText(lost)}: ${lost[0]?.reason}.`,
      remedy: `Put the objects back, or correct timbala.bucket in ${place}. A member gets the samples from its peers. ${wayOut}`,
    });
  }
  // Otherwise the bucket has a problem of its own.
  if (away && bucket?.state !== 'away') {
    const what = `The bucket can't be listed, so backups do without ${partsText(away)}: ${away[0]?.reason}.`;
    problems.push({
      level: 'warning',
      what,
      remedy: `Fix the cause, or correct ${place}. The node retries automatically.`,
    });
  }
  return problems;
}

export function sizeProblems({ retention: { sizeExcess } }: StorageStatusPage, isMember: boolean): Problem[] {
  if (!sizeExcess) return [];
  const { beforeMs, restEndMs, isHandingOver } = sizeExcess;
  const samples = `the samples before ${minuteText(beforeMs)}`;
  const early = 'less than 1 GiB of the disk is free';
  if (restEndMs === null) {
    return [
      {
        level: 'warning',
        what:
          'The data files exceed the size in --retention while they wait for the bucket. ' +
          `The node deletes up to ${samples} if ${early}.`,
        remedy: 'Make the bucket work again, or restart the node with a larger size in --retention.',
      },
    ];
  }
  const when = isHandingOver ? 'a day after the hand-over between the nodes has ended' : `at ${minuteText(restEndMs)}`;
  return [
    {
      level: 'warning',
      what: `The size in --retention will delete ${samples} ${when}, or earlier if ${early}.`,
      remedy: `To keep them, ${isMember ? 'add a node, or ' : ''}restart the node with a larger size in --retention before then.`,
    },
  ];
}
