import { workerData } from 'piscina';
import Tinypool from 'tinypool';

export default () => [workerData, Tinypool.workerData];
