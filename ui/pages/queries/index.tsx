// What the node or its cluster is busy with: the queries that run now, which can be ended, and those that took longest in the last hour.
import { ActiveQueries } from './active-queries.tsx';
import { TopQueries } from './top-queries.tsx';

export default function QueriesPage() {
  return (
    <>
      <h1>Activity</h1>
      <p class="quiet-text">The running and the slowest queries. In a cluster, the lists cover all members.</p>
      <ActiveQueries />
      <TopQueries />
    </>
  );
}
