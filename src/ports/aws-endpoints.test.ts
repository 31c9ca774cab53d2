import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STSClient } from '@aws-sdk/nested-clients/sts';
import { awsEndpoint, awsEndpointKind } from './aws-endpoints.ts';

const regions = 'eu-west cn-north us-gov-west eusc-de-east us-iso-east us-isob-east eu-isoe-west us-isof-south xx-new'
  .split(' ')
  .map((name) => `${name}-1`);
const kinds = [false, true].flatMap((isFips) => [false, true].map((isDualStack) => ({ isFips, isDualStack })));

test("in each partition, STS has the URL that AWS's library gives it, and EC2 follows the same rules", () => {
  const { endpointProvider } = new STSClient({}).config;
  for (const region of regions) {
    for (const kind of kinds) {
      const { origin } = endpointProvider({ Region: region, UseFIPS: kind.isFips, UseDualStack: kind.isDualStack }).url;
      assert.equal(awsEndpoint('sts', region, kind), origin);
      assert.equal(awsEndpoint('ec2', region, kind), origin.replace('sts', 'ec2'));
    }
  }
});

test('S3 keeps its domain with IPv6, and has hosts of its own for FIPS in GovCloud', () => {
  assert.deepEqual(
    kinds.map((kind) => awsEndpoint('s3', 'us-gov-west-1', kind)),
    ['s3', 's3.dualstack', 's3-fips', 's3-fips.dualstack'].map((name) => `https://${name}.us-gov-west-1.amazonaws.com`),
  );
});

test('a variable wins over the profile, unless it is empty', () => {
  const profile = { USE_FIPS_ENDPOINT: 'true', USE_DUALSTACK_ENDPOINT: 'True' };
  const variables = { AWS_USE_FIPS_ENDPOINT: 'false', AWS_USE_DUALSTACK_ENDPOINT: '' };
  assert.deepEqual(awsEndpointKind(variables, profile), { isFips: false, isDualStack: true });
});
