export { Dropper } from './dropper.ts';
export type { RoomForecast, StoreRoom } from './room-forecast.ts';
export { RoomSurvey } from './room-survey.ts';
