// The menu in which people choose colours and time zone.
import type { Signal } from '@preact/signals';
import { theme, zone } from '../base/settings.ts';
import { zoneName } from '../base/time.ts';

export function DisplaySettings() {
  return (
    <div class="display">
      <button type="button" class="quiet" popovertarget="display-settings">
        Display
      </button>
      <div id="display-settings" popover="auto" class="menu">
        <Choice
          title="Theme"
          chosen={theme}
          options={[
            ['system', 'System'],
            ['light', 'Light'],
            ['dark', 'Dark'],
          ]}
        />
        <Choice
          title="Time zone"
          chosen={zone}
          options={[
            ['local', `Local (${zoneName('local', Date.now())})`],
            ['utc', 'UTC'],
          ]}
        />
      </div>
    </div>
  );
}

interface ChoiceProps<Value extends string> {
  readonly title: string;
  readonly chosen: Signal<Value>;
  readonly options: readonly (readonly [value: Value, text: string])[];
}

function Choice<Value extends string>({ title, chosen, options }: ChoiceProps<Value>) {
  return (
    <fieldset>
      <legend>{title}</legend>
      {options.map(([value, text]) => (
        <label key={value}>
          <input
            type="radio"
            name={title}
            checked={chosen.value === value}
            onChange={() => {
              chosen.value = value;
            }}
          />
          {text}
        </label>
      ))}
    </fieldset>
  );
}
