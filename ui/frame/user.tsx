// Who is logged in, what they may see, the choice among their tenants, and the way out; nothing on a node that asks nobody for a name.
import { useState } from 'preact/hooks';
import { ask, chosenTenant, logOut, nodeUrl } from '../base/node-api.ts';
import { useLoaded } from '../base/loaded.ts';
import { askUser, chooseTenant, user } from '../base/user.ts';

// The browser keeps the pages of its history, with their results. They are hidden meanwhile and loaded again, so that Back shows nothing
// after a logout.
addEventListener('pagehide', ({ persisted }) => {
  if (persisted && user.value?.name) document.documentElement.style.display = 'none';
});
addEventListener('pageshow', ({ persisted }) => {
  if (persisted && user.value?.name) location.reload();
});

function LogOut() {
  const [hasFailed, setHasFailed] = useState(false);
  return (
    <>
      <button type="button" onClick={async () => setHasFailed(!(await logOut()))}>
        Log out
      </button>
      {hasFailed && (
        <p role="alert">
          You are still logged in, because the node does not respond. Try again, or delete the cookies of this site.
        </p>
      )}
    </>
  );
}

/** For a user of all tenants: those that have series. It asks for all, whichever is chosen. */
async function storedTenants(signal: AbortSignal): Promise<string[]> {
  return ['default', ...(await ask<string[]>('label/__tenant__/values', {}, signal, '')).data];
}

function TenantChoice({ bound }: { readonly bound: readonly string[] }) {
  const { value = [] } = useLoaded('tenants', async (signal) => (bound.includes('*') ? storedTenants(signal) : bound));
  const chosen = chosenTenant.value;
  return (
    <select
      class="frame-tenant"
      aria-label="Tenant"
      value={chosen}
      onChange={({ currentTarget }) => chooseTenant(currentTarget.value)}
    >
      {[...new Set(['', ...value, chosen])].map((name) => (
        <option key={name} value={name}>
          {name || 'All tenants'}
        </option>
      ))}
    </select>
  );
}

export function User() {
  useLoaded('user', askUser);
  if (!user.value?.isLogInOn) return null;
  const { name, displayName = name, roles, series, tenants = [] } = user.value;
  if (name === '') return <a href={new URL('login', nodeUrl).href}>Log in</a>;
  const hasChoice = tenants.length > 1 || tenants.includes('*');
  return (
    <>
      {hasChoice && <TenantChoice bound={tenants} />}
      <div class="display">
        <button type="button" class="quiet frame-user" popovertarget="user-menu" title={name}>
          {displayName}
        </button>
        <div id="user-menu" popover="auto" class="menu">
          {!hasChoice && tenants.length > 0 && <p class="quiet-text">Tenant {tenants[0]}</p>}
          <p class="quiet-text">{`${roles.length > 1 ? 'Roles' : 'Role'} ${roles.join(', ')}`}</p>
          {series && (
            <div class="frame-series">
              <p class="quiet-text">You see only the series that match</p>
              <ul aria-label="Your series">
                {series.map((selector) => (
                  <li key={selector}>
                    <bdi class="series-name">{selector}</bdi>
                  </li>
                ))}
              </ul>
            </div>
          )}
          <LogOut />
        </div>
      </div>
    </>
  );
}
