// `global.query_log_file`: the log of all reads.
export { QueryLog } from './service.ts';
