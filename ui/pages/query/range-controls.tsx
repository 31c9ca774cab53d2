// Which time the results are of: how long, until when, in which steps.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { nodeNowMs } from '../../base/node-api.ts';
import { zone } from '../../base/settings.ts';
import { stepFor, windowOf } from '../../base/time-window.ts';
import { formatDuration, formatTime, parseDuration, parseTime, zoneName } from '../../base/time.ts';
import { Dialog } from '../../parts/dialog.tsx';
import type { QueryState } from './address.ts';

const rangesS = [
  300, 900, 1_800, 3_600, 10_800, 21_600, 43_200, 86_400, 172_800, 604_800, 2_592_000, 7_776_000, 31_536_000,
  63_072_000, 157_680_000, 315_360_000,
];

interface RangeControlsProps {
  readonly state: QueryState;
  readonly isLive: boolean;
  /** Controls of the view, which share the row. */
  readonly children: ComponentChildren;
  readonly onLive: (isLive: boolean) => void;
  readonly onChange: (part: Partial<QueryState>) => void;
}

export function RangeControls({ state, isLive, onLive, onChange, children }: RangeControlsProps) {
  const { rangeS, endMs, stepS } = state;
  const [isChoosing, setIsChoosing] = useState(false);
  const choices = [...new Set([...rangesS, rangeS])].sort((a, b) => a - b);
  const move = (direction: number): void => {
    const movedMs = (endMs ?? nodeNowMs()) + (direction * rangeS * 1000) / 2;
    onChange({ endMs: movedMs >= nodeNowMs() ? undefined : movedMs });
  };
  const widen = (direction: number): void => {
    const next = direction > 0 ? choices.find((each) => each > rangeS) : choices.findLast((each) => each < rangeS);
    if (next !== undefined) onChange({ rangeS: next });
  };
  return (
    <div class="range" role="group" aria-label="Time">
      <div class="joined">
        <button type="button" aria-label="Shorter range" onClick={() => widen(-1)}>
          −
        </button>
        <select
          aria-label="Range"
          value={String(rangeS)}
          onChange={({ currentTarget }) => {
            if (currentTarget.value === 'other') setIsChoosing(true);
            else onChange({ rangeS: Number(currentTarget.value) });
            currentTarget.value = String(rangeS);
          }}
        >
          {choices.map((each) => (
            <option key={each} value={String(each)}>
              {formatDuration(each)}
            </option>
          ))}
          <option value="other">Other …</option>
        </select>
        <button type="button" aria-label="Longer range" onClick={() => widen(1)}>
          +
        </button>
      </div>
      <div class="joined">
        <button type="button" aria-label="Earlier" onClick={() => move(-1)}>
          ←
        </button>
        <button type="button" class="range-end" title="Choose start and end" onClick={() => setIsChoosing(true)}>
          {endMs === undefined ? 'until now' : `until ${formatTime(endMs, zone.value)}`}
        </button>
        <button type="button" aria-label="Later" disabled={endMs === undefined} onClick={() => move(1)}>
          →
        </button>
      </div>
      {endMs === undefined ? (
        <button type="button" aria-pressed={isLive} title="Refresh automatically" onClick={() => onLive(!isLive)}>
          Live
        </button>
      ) : (
        <button type="button" onClick={() => onChange({ endMs: undefined })}>
          Now
        </button>
      )}
      <StepInput stepS={stepS} rangeS={rangeS} onChange={(chosenS) => onChange({ stepS: chosenS })} />
      {children}
      {isChoosing && <RangeDialog state={state} onChange={onChange} onClose={() => setIsChoosing(false)} />}
    </div>
  );
}

interface StepInputProps {
  readonly stepS: number | undefined;
  readonly rangeS: number;
  readonly onChange: (stepS: number | undefined) => void;
}

function StepInput({ stepS, rangeS, onChange }: StepInputProps) {
  const usedS = windowOf(rangeS, 0, stepS).stepS;
  return (
    <label class="step">
      Step
      <input
        value={stepS === undefined ? '' : formatDuration(usedS)}
        placeholder={formatDuration(stepFor(rangeS))}
        size={5}
        onChange={({ currentTarget }) => {
          const { value } = currentTarget;
          const chosenS = parseDuration(value);
          const isWrong = value.trim() !== '' && chosenS === undefined;
          currentTarget.setCustomValidity(
            isWrong ? 'Enter a duration such as 30s or 5m, or leave it empty for an automatic step' : '',
          );
          currentTarget.reportValidity();
          if (!isWrong) onChange(chosenS);
        }}
      />
      {stepS !== undefined && stepS !== usedS && (
        <span class="quiet-text" role="status">
          {formatDuration(stepS)} is too short for this range
        </span>
      )}
    </label>
  );
}

interface RangeDialogProps {
  readonly state: QueryState;
  readonly onChange: (part: Partial<QueryState>) => void;
  readonly onClose: () => void;
}

/** Text and no date picker: those follow the 12-hour clock where the browser does, and take no time that was copied from a log. */
function RangeDialog({ state: { rangeS, endMs }, onChange, onClose }: RangeDialogProps) {
  const [shownEndMs] = useState(() => endMs ?? nodeNowMs());
  const firstStart = formatTime(shownEndMs - rangeS * 1000, zone.value);
  const firstEnd = endMs === undefined ? 'now' : formatTime(endMs, zone.value);
  const [start, setStart] = useState(firstStart);
  const [end, setEnd] = useState(firstEnd);
  const isNow = end.trim() === 'now';
  const startMs = parseTime(start, zone.value);
  const chosenEndMs = isNow ? nodeNowMs() : parseTime(end, zone.value);
  const isRight = startMs !== undefined && chosenEndMs !== undefined && startMs < chosenEndMs;
  const show = (): void => {
    if (!isRight) return;
    // "now" has moved on since the dialog was opened, which must not lengthen the range.
    if (start === firstStart && end === firstEnd) onChange({});
    else onChange({ rangeS: Math.ceil((chosenEndMs - startMs) / 1000), endMs: isNow ? undefined : chosenEndMs });
  };
  return (
    <Dialog title="Start and end" onClose={onClose}>
      <form class="range-form" method="dialog" onSubmit={show}>
        <label>
          From
          <input value={start} onInput={({ currentTarget }) => setStart(currentTarget.value)} />
        </label>
        <label>
          Until
          <input value={end} onInput={({ currentTarget }) => setEnd(currentTarget.value)} />
        </label>
        <p class="quiet-text" role="status">
          {isRight
            ? `Times are in ${zoneName(zone.value, shownEndMs)}, unless you specify another time zone.`
            : 'Enter two times such as 2026-12-31 18:30, the earlier one first. The end can also be "now".'}
        </p>
        <button class="primary" disabled={!isRight}>
          Show
        </button>
      </form>
    </Dialog>
  );
}
