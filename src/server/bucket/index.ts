export type { ListedStore } from './routes.ts';
export { BucketService } from './service.ts';
