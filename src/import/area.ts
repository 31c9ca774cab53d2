// The samples that a block can meet at a node: those of its time, in series that have the labels which it gives to its own.
import { type AskedNode, isEmptyAtNode } from '../client/index.ts';
import type { PieceWindow } from '../model/index.ts';
import type { ReadMatcher } from '../wire/index.ts';
import { asStored } from './checked-sender.ts';
import type { LabelPairs, SourceLabels } from './source-labels.ts';

export interface Area extends PieceWindow {
  readonly labels: LabelPairs;
}

export const areaOf = ({ added, external }: SourceLabels, { startMs, endMs }: PieceWindow): Area => ({
  labels: [...new Map([...added, ...external])],
  startMs,
  endMs,
});

export const isEmptyArea = (node: AskedNode, area: Area): Promise<boolean> => {
  const named = area.labels.map(([name, value]): ReadMatcher => ({ name, operator: '=', value }));
  return isEmptyAtNode(node, [...named, { name: '__name__', operator: '!=', value: '' }, ...asStored], area);
};
