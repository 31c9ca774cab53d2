// AwsDefaults of this machine. Every thread has this port, so it loads its code only when it is used.
import { fallBackTo, secondMs, utf8Text } from '../base/index.ts';
import { type AwsDefaults, awsEndpointKind } from '../ports/index.ts';

const { env } = process;
const loadKeys = () => import('./s3/access-keys.ts');

const settingsOf = async (profile: string) => (await loadKeys()).profileSettings(profile);

async function regionOfInstance(): Promise<string> {
  if ((env['AWS_EC2_METADATA_DISABLED'] || 'false') !== 'false') return '';
  const { exchange } = await import('./s3/exchange.ts');
  const ask = async (method: string, path: string, headers: Record<string, string>): Promise<string> => {
    const url = new URL(`/latest/${path}`, env['AWS_EC2_METADATA_SERVICE_ENDPOINT'] || 'http://169.254.169.254').href;
    const { status, body } = await exchange({ method, url, headers }, { idleMs: secondMs, wholeMs: 5 * secondMs }, {});
    return status === 200 ? utf8Text(body) : '';
  };
  const token = await ask('PUT', 'api/token', { 'x-aws-ec2-metadata-token-ttl-seconds': '60' });
  return ask('GET', 'meta-data/placement/region', { 'x-aws-ec2-metadata-token': token });
}

export const awsDefaults: AwsDefaults = {
  region: async (profile) =>
    env['AWS_REGION'] ||
    env['AWS_DEFAULT_REGION'] ||
    (await settingsOf(profile))['REGION'] ||
    regionOfInstance().catch(fallBackTo('')),

  endpointKind: async (profile) => awsEndpointKind(env, await settingsOf(profile)),

  async keys(profile, region, connection) {
    const [{ chainOfAws }, { proxyFor }] = await Promise.all([loadKeys(), import('./outgoing/proxies.ts')]);
    const routeTo = async (url: string) => {
      const { tls, proxy = {} } = await connection();
      return { tls, proxy: proxyFor(new URL(url), proxy, env, 'HTTP_NOT_SENT') };
    };
    return chainOfAws(region, routeTo, profile);
  },
};
