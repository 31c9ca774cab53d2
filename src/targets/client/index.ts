export { type ClientPorts, JobClient, parseJson, StatusError } from './job-client.ts';
export { withHostname } from './written-host.ts';
