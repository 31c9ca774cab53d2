// How the Settings page shows a value that the node works out from its data, unless the configuration sets it.
import type { SettingGroup, ShownSetting } from '../../api/index.ts';

type ChoiceOrigin = Pick<ShownSetting, 'source' | 'place' | 'reason'>;

export const chosenBecause = (reason: string): ChoiceOrigin => ({ source: 'data', place: null, reason });

/** `value` is undefined if nothing on this node depends on it. `remark` ends the advice on how to change it. */
export function choiceGroup(
  name: string,
  value: string | undefined,
  origin: ChoiceOrigin,
  remark: string,
): SettingGroup {
  return {
    settings: value === undefined ? [] : [{ name, tenant: null, match: null, value, ...origin }],
    change: `Set \`${name}\` in the configuration file of every member. ${remark}`,
  };
}
