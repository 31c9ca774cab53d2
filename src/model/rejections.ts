// Sums up what a node has not stored of writes. Routes and `timbala import` must count it in the same way.

/** What is needed here of a WriteRejection (storage/contracts.ts). */
export interface Rejection {
  readonly reason: string;
  readonly cause?: string;
  readonly text: string;
  readonly samplesCount: number;
}

export const concernsExemplars = ({ reason }: Rejection): boolean => reason.startsWith('EXEMPLAR_');

/** Whether samples are lost by it. Limits drop series on purpose, and exemplars are no samples. */
export const concernsSamples = (rejection: Rejection): boolean =>
  !concernsExemplars(rejection) && rejection.reason !== 'DROPPED';

export const samplesIn = (rejections: readonly Rejection[]): number =>
  rejections.reduce((sum, { samplesCount }) => sum + samplesCount, 0);

/** One for each cause: the first, with the count of all. */
export function summedByCause<Each extends Rejection>(rejections: readonly Each[]): Each[] {
  const byCause = Map.groupBy(rejections, ({ cause, reason }) => cause ?? reason);
  return Array.from(byCause.values(), (alike) => ({ ...(alike[0] as Each), samplesCount: samplesIn(alike) }));
}
