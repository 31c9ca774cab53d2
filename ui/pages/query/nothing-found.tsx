// Stands where a query has no result, and looks for the reason: most often a name is misspelt.
import { useContext } from 'preact/hooks';
import { useLoaded } from '../../base/loaded.ts';
import { metricNames } from '../../base/metric-names.ts';
import { zone } from '../../base/settings.ts';
import { zonedTime } from '../../base/time.ts';
import { metricsOf } from '../../parts/editor/selectors.ts';
import { PanelChange } from './view-props.ts';

const meantMax = 3;
/** A metric may have begun since the editor asked for the names. */
const namesAgeMsMax = 5_000;

interface Unknown {
  readonly name: string;
  /** Names that there are, and that are spelt much like it. */
  readonly meant: readonly string[];
}

interface NothingFoundProps {
  /** All of the panel. */
  readonly expressions: readonly string[];
  /** The time that was asked for; undefined for a range. */
  readonly instantMs?: number | undefined;
}

export function NothingFound({ expressions, instantMs }: NothingFoundProps) {
  const change = useContext(PanelChange);
  const { value: unknown } = useLoaded(expressions.join('\n'), async (): Promise<Unknown[]> => {
    const names = await metricNames(namesAgeMsMax);
    const written = [...new Set(expressions.flatMap(metricsOf))].filter((name) => !names.names.includes(name));
    return written.map((name) => ({ name, meant: names.meantBy(name, meantMax) }));
  });
  const replace = (name: string, meant: string): void => {
    // A name of a metric has no character that means something else here. It may be a part of others.
    const whole = new RegExp(String.raw`(?<![\w:])${name}(?![\w:])`, 'g');
    change({ expressions: expressions.map((text) => text.replace(whole, () => meant)) });
  };
  const showGraph = (): void => change({ view: 'graph' });
  return (
    <>
      <strong>No series match.</strong>
      {unknown?.map(({ name, meant }) => (
        <p key={name}>
          There is no metric <bdi class="series-name">{name}</bdi>.{meant.length > 0 && ' Did you mean '}
          {meant.map((each, index) => (
            <span key={each}>
              {index > 0 && ' or '}
              <button type="button" class="link series-name" onClick={() => replace(name, each)}>
                {each}
              </button>
            </span>
          ))}
          {meant.length > 0 && '?'}
        </p>
      ))}
      {unknown?.length === 0 && instantMs === undefined && (
        <p>There is no result in this time range. A longer range may have one.</p>
      )}
      {unknown?.length === 0 && instantMs !== undefined && (
        <p>
          The table shows an instant query at {zonedTime(instantMs, zone.value)}. Series that ended before it are not
          shown.{' '}
          <button type="button" class="link" onClick={showGraph}>
            Show the whole range
          </button>
        </p>
      )}
    </>
  );
}
