// What a node tells of its cluster: `data` of /api/v1/status/cluster (docs/api.md), as far as this page shows it.
import type { Health } from '../../base/health.ts';

export interface Vitals {
  readonly version: string;
  readonly webUrl: string;
  readonly startedMs: number;
  readonly residentBytes: number;
  readonly storedBytes?: number;
  readonly diskFreeBytes?: number;
  readonly isDiskFull: boolean;
  readonly samplesPerMinute?: number;
  readonly queriesPerMinute?: number;
}

export interface Member {
  readonly name: string;
  readonly state: 'joining' | 'active' | 'leaving' | 'left' | 'removed';
  readonly zone: string;
  readonly isSelf: boolean;
  readonly presence?: 'here' | 'starting' | 'behind' | 'away';
  readonly isEarlier?: boolean;
  readonly report?: { readonly heldCount: number; readonly vitals?: Vitals };
}

export interface ClusterEvent {
  readonly level: 'error' | 'warning' | 'info';
  readonly node?: string;
  readonly what: string;
  readonly risk?: string;
  readonly doing?: string;
  readonly remedy?: string;
  readonly progress?: number;
  readonly leftMs?: number;
}

export interface ClusterStatus {
  readonly name: string;
  readonly state: string;
  readonly health: Health;
  readonly tolerance: { readonly level: 'full' | 'limited' | 'none'; readonly text: string };
  readonly events: readonly ClusterEvent[];
  readonly vitals: Vitals;
  readonly members: readonly Member[];
}

/** Those that are part of the cluster; the others have left, or were removed. */
export const isMember = ({ state }: Member): boolean => state !== 'left' && state !== 'removed';

/** What a link may lead to. The address comes from another node. */
export function webAddress(url: string | undefined, page: string): string | undefined {
  if (!url || !URL.canParse(url)) return undefined;
  const parsed = new URL(page, url);
  return /^https?:$/.test(parsed.protocol) ? parsed.href : undefined;
}
