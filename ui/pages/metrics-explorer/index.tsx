// Finds metrics without PromQL: a search over all names, and a page for each (`?metric=NAME`).
import { useAddress } from '../../base/address.ts';
import { useTitle } from '../../base/title.ts';
import { MetricList } from './metric-list.tsx';
import { MetricPage } from './metric-page.tsx';

export default function MetricsExplorer() {
  const metric = useAddress().get('metric');
  useTitle(metric ?? 'Metrics');
  return metric ? <MetricPage key={metric} name={metric} /> : <MetricList />;
}
